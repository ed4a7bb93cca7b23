//! A server that refuses each request, and quotes secrets as a careless webhook or proxy would.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::thread;

use serde_json::json;

use super::planting::sentence;

/// Returns the URL of the server, which runs until the process ends.
pub(super) fn start() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            thread::spawn(move || answer(client));
        }
    });
    url
}

fn answer(client: TcpStream) -> std::io::Result<()> {
    let mut client = BufReader::new(client);
    let mut head = String::new();
    while client.read_line(&mut head)? > 2 {}
    // Kubernetes reads `message`, and Prometheus reads `error`.
    let text = sentence(0);
    let body = json!({ "status": "Failure", "code": 400, "reason": "BadRequest", "message": text, "error": text }).to_string();
    let length = body.len();
    write!(
        client.get_mut(),
        "HTTP/1.1 400 Bad\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}"
    )?;
    // A close with an unread request would reset the connection before the client has the answer.
    client.get_ref().shutdown(std::net::Shutdown::Write)?;
    client.read_to_end(&mut Vec::new()).map(drop)
}
