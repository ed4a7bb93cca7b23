//! Requests to an update service.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};

use hcp::upgrade::GraphSource;

use crate::played::{Played, clusters, graph_json};

/// Answers each request with this status and body. Returns the source, and the first line of each request.
#[expect(clippy::disallowed_methods, reason = "the test is the host")]
fn serve(group: &str, status: u16, body: String) -> (GraphSource, Receiver<String>) {
    let _ = rustls::crypto::ring::default_provider().install_default();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!(
        "http://user:secret@{}/graph?token=secret&arch=s390x",
        listener.local_addr().unwrap()
    );
    let (sender, requests) = channel();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let mut head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
            assert!(head.iter().any(|line| line == "accept: application/json"));
            let _ = sender.send(head.swap_remove(0));
            let _ = write!(stream, "HTTP/1.0 {status} Played\r\n\r\n{body}");
        }
    });
    (GraphSource::Service { url, channel: group.to_owned() }, requests)
}

#[tokio::test]
async fn the_service_is_asked_for_each_channel_on_the_way() {
    let fleet = [Played::new("a", "4.18.1", &[])];
    for (group, expected) in
        [("stable", &["stable-4.19", "stable-4.20"][..]), ("eus", &["eus-4.20"])]
    {
        let (source, requests) = serve(group, 200, graph_json().to_string());
        let graphs = source.load(&clusters(&fleet, "4.21"), "4.20".parse().unwrap()).await.unwrap();
        assert_eq!(graphs.iter().map(|graph| graph.releases().len()).collect::<Vec<_>>(), [14]);
        let expected = expected
            .iter()
            .map(|it| format!("GET /graph?token=secret&channel={it}&arch=amd64 HTTP/1.1"));
        assert_eq!(requests.try_iter().collect::<Vec<_>>(), expected.collect::<Vec<_>>());
    }
}

#[tokio::test]
async fn a_bad_answer_is_an_error_without_the_credentials() {
    let fleet = [Played::new("a", "4.18.1", &[])];
    for (status, body, is_retryable) in [
        (503, graph_json().to_string(), true),
        (404, graph_json().to_string(), false),
        (0, "not HTTP".to_owned(), true),
        (200, "<html>Log in</html>".to_owned(), false),
        (200, r#"{"version":1,"nodes":[],"edges":[],"conditionalEdges":[]}"#.to_owned(), false),
    ] {
        let (source, _) = serve("stable", status, body);
        let error =
            source.load(&clusters(&fleet, "4.21"), "4.19".parse().unwrap()).await.unwrap_err();
        let text = format!("{source:?} {error:?}");
        assert!(text.contains("stable-4.19") && !text.contains("secret"), "{text}");
        assert_eq!(error.is_retryable(), is_retryable, "{text}");
    }
}

#[tokio::test]
async fn the_default_is_the_service_that_the_clusters_name() {
    let (source, requests) = serve("stable", 200, graph_json().to_string());
    let GraphSource::Service { url, channel } = source else { unreachable!() };
    let mut fleet = [Played::new("a", "4.18.1", &[])];
    fleet[0].cluster.spec.update_service = Some(url);
    let source = GraphSource::OfClusters { channel };
    source.load(&clusters(&fleet, "4.21"), "4.19".parse().unwrap()).await.unwrap();
    assert_eq!(requests.try_iter().count(), 1);
}
