//! [`Route`]: connects to a store directly, or through the proxy in `HTTPS_PROXY`.

use std::error::Error;
use std::net::IpAddr;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::future::BoxFuture;
use futures_util::{FutureExt, TryFutureExt};
use hyper::Uri;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::proxy::{SocksV5, Tunnel};
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tower_service::Service;

use super::environment::Environment;
use crate::backup::BackupError;

/// Opens TCP connections. Those for plain HTTP are always direct, because machines and pods get their credentials that way.
#[derive(Clone)]
pub(in crate::backup) struct Route(Arc<Matcher>);

impl Route {
    pub(in crate::backup) fn of(environment: &Environment) -> Result<Self, BackupError> {
        let first = |names: [&str; 2]| {
            names.iter().find_map(|name| environment.get(name)).unwrap_or_default().to_owned()
        };
        let (proxy, exceptions) =
            (first(["https_proxy", "HTTPS_PROXY"]), first(["no_proxy", "NO_PROXY"]));
        let matcher = || Matcher::builder().https(proxy.clone());
        // The matcher ignores a value that it cannot parse. The value may contain a password.
        if !proxy.is_empty()
            && matcher().build().intercept(&Uri::from_static("https://store")).is_none()
        {
            return Err(BackupError::Config(
                "HTTPS_PROXY is malformed; write http://HOST:PORT".to_owned(),
            ));
        }
        Ok(Self(Arc::new(matcher().no(exceptions).build())))
    }

    pub(in crate::backup) fn proxy_for(&self, server: &Uri) -> Option<Intercept> {
        // A proxy on another machine cannot reach our loopback.
        self.0.intercept(server).filter(|proxy| !is_loopback(server) || is_loopback(proxy.uri()))
    }
}

fn is_loopback(uri: &Uri) -> bool {
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

impl Service<Uri> for Route {
    type Response = TokioIo<TcpStream>;
    type Error = Box<dyn Error + Send + Sync>;
    type Future = BoxFuture<'static, Result<Self::Response, Self::Error>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, server: Uri) -> Self::Future {
        let connecting = self.connect(server);
        // The kernel would otherwise take megabytes at once, and a slow link would look silent.
        #[cfg(target_os = "linux")]
        let connecting = connecting
            .inspect_ok(|stream| {
                let _ = socket2::SockRef::from(stream.inner()).set_tcp_notsent_lowat(128 << 10);
            })
            .boxed();
        connecting
    }
}

impl Route {
    fn connect(&self, server: Uri) -> <Self as Service<Uri>>::Future {
        let mut tcp = HttpConnector::new();
        let Some(proxy) = self.proxy_for(&server) else {
            tcp.enforce_http(false);
            return tcp.call(server).err_into().boxed();
        };
        if proxy.uri().scheme_str().is_some_and(|scheme| scheme.starts_with("socks5")) {
            tcp.enforce_http(false);
            let mut socks = SocksV5::new(proxy.uri().clone(), tcp);
            if let Some((user, password)) = proxy.raw_auth() {
                socks = socks.with_auth(user.to_owned(), password.to_owned());
            }
            return socks.call(server).err_into().boxed();
        }
        let mut tunnel = Tunnel::new(proxy.uri().clone(), tcp);
        if let Some(password) = proxy.basic_auth() {
            tunnel = tunnel.with_auth(password.clone());
        }
        tunnel.call(server).err_into().boxed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tls_to_other_machines_goes_through_the_proxy() {
        let variables = [
            ("HTTPS_PROXY", "proxy.example:3128"),
            ("HTTP_PROXY", "proxy.example:3128"),
            ("no_proxy", ".svc,10.0.0.0/8"),
        ];
        let route = Route::of(&Environment::new(variables)).unwrap();
        for (server, expected) in [
            ("https://s3.example", true),
            ("http://credentials.example", false),
            ("https://minio.storage.svc:9000", false),
            ("https://10.1.2.3", false),
            ("https://localhost:9000", false),
            ("https://[::1]:9000", false),
        ] {
            assert_eq!(route.proxy_for(&Uri::from_static(server)).is_some(), expected, "{server}");
        }
    }
}
