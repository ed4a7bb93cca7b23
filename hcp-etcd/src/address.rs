//! Asks this machine about the address of a member. Both functions block.

use std::net::{TcpStream, ToSocketAddrs as _};
use std::time::Duration;

use crate::topology::EtcdUrl;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns `true` if a process accepts connections at the URL.
pub(crate) fn answers(url: &EtcdUrl) -> bool {
    let addresses = (url.host(), url.port()).to_socket_addrs();
    let mut addresses = addresses.into_iter().flatten();
    addresses.any(|address| TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).is_ok())
}

/// Returns `true` if the host in the URL is proved to be an address of this machine.
#[cfg(feature = "grpc")]
pub(crate) fn is_on_this_host(url: &EtcdUrl) -> bool {
    let addresses = (url.host(), 0).to_socket_addrs();
    addresses.into_iter().flatten().any(|address| std::net::UdpSocket::bind(address).is_ok())
}
