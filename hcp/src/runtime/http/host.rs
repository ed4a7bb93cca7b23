//! The check of the header `Host`, against DNS rebinding.
//!
//! A foreign web page can point its own name at `127.0.0.1`, and then read the status page through
//! the browser of a person who has a port-forward open. Its requests have that name as their host.

use std::net::IpAddr;

use http::header::HOST;
use http::uri::Authority;
use http::{Request, Response, StatusCode};

use super::routes::{TEXT, response};

/// Returns the refusal for a request that names a foreign host. `names` are the configured ones.
pub(super) fn refusal<B>(request: &Request<B>, names: &[String]) -> Option<Response<String>> {
    // Prometheus and load balancers use any name.
    if matches!(request.uri().path(), "/metrics" | "/livez" | "/readyz") {
        return None;
    }
    // Each browser sends the header.
    let host = Authority::try_from(request.headers().get(HOST)?.as_bytes());
    if host.is_ok_and(|host| is_own(host.host(), names)) {
        return None;
    }
    let text = "the status page does not answer to this host name; open it as localhost or by its \
        IP address, or add the name to page_hosts in the configuration\n";
    Some(response(StatusCode::MISDIRECTED_REQUEST, TEXT, text))
}

fn is_own(host: &str, names: &[String]) -> bool {
    let is_host =
        |name: &str| name.trim_end_matches('.').eq_ignore_ascii_case(host.trim_end_matches('.'));
    host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
        || is_host("localhost")
        || names.iter().any(|name| is_host(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_foreign_name_is_refused_and_only_for_the_page() {
        for (host, path, is_refused) in [
            ("localhost:18080", "/", false),
            ("127.0.0.1:8080", "/status.json", false),
            ("10.128.0.7:8080", "/", false),
            ("[::1]:8080", "/", false),
            ("HCP.example.com.", "/", false),
            ("hcp.hcp.svc:8080", "/metrics", false),
            ("hcp.hcp.svc:8080", "/readyz", false),
            ("other.example:8080", "/", true),
            ("other.example", "/status.json", true),
            ("other.example", "/clusters/clusters/prod", true),
            ("localhost.other.example", "/", true),
            ("127.0.0.1.other.example", "/", true),
            ("", "/", true),
        ] {
            let request = Request::get(path).header(HOST, host).body(()).unwrap();
            let answer = refusal(&request, &["hcp.example.com".to_owned()]);
            assert_eq!(answer.is_some(), is_refused, "{host}{path}");
        }
    }
}
