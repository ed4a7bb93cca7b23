//! [`ProbeError`]: the reason why a member did not answer, and the remedy.

use std::fmt;

use hcp_core::redact;
use serde::{Deserialize, Serialize};

/// The failure of a call to a member.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbeError {
    /// The kind of failure. Decisions use only this field.
    pub kind: ProbeErrorKind,
    /// The message of the transport or the server, for people. It never contains key material.
    pub message: String,
    /// `true` if the member's peers cannot reach it either. A saved diagnosis has that as its evidence.
    #[serde(skip)]
    pub(crate) is_isolated: bool,
}

/// A kind of failure. Each kind needs a different remedy.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProbeErrorKind {
    /// The member was not asked.
    NotProbed,
    /// The member did not answer within its timeout.
    Timeout,
    /// No process listens at the address.
    ConnectionRefused,
    /// No route leads to the address.
    Unreachable,
    /// The host name does not resolve.
    UnknownHost,
    /// The connection broke.
    ConnectionLost,
    /// The given CA has not signed the server's certificate.
    UntrustedServer,
    /// The server's certificate has expired, or is not valid yet.
    ServerCertificateExpired,
    /// The server's certificate is not valid for the host in the URL.
    ServerNameMismatch,
    /// The server refused our client certificate, or requires one and got none.
    ClientCertificateRefused,
    /// The URL has the scheme `https`, but the server does not use TLS.
    ServerIsPlaintext,
    /// The URL has the scheme `http`, but the server uses TLS.
    ServerIsTls,
    /// Another TLS failure.
    Tls,
    /// The server requires a user, or a permission that the user does not have.
    Unauthorized,
    /// The member has no leader, or an election interrupted the request.
    NoLeader,
    /// The member has too many requests, and refuses new ones.
    Overloaded,
    /// The member is a learner, and learners refuse this call. If authentication is enabled, they refuse every call.
    IsLearner,
    /// The cluster has a CORRUPT alarm.
    CorruptCluster,
    /// The answer is not valid.
    BadAnswer,
    /// The server refused the call for another reason.
    Refused,
    /// The port-forward of the Kubernetes API cannot be opened, has broken, or is silent.
    Tunnel,
    /// A discovered member has no address that works from here, and is not known to be down.
    OutOfReach,
    /// The member runs without a leader, and answers only after a login, which needs a quorum.
    LoginNeedsQuorum,
}

/// Returns `true` if a message has the words with which etcd or Kubernetes names a missing permission.
pub(crate) fn names_missing_permission(message: &str) -> bool {
    message.contains("etcdserver: permission denied") || message.contains(" is forbidden: User ")
}

impl ProbeError {
    /// Creates an error with the message of the transport or the server, without its secrets.
    #[must_use]
    pub fn new(kind: ProbeErrorKind, message: impl Into<String>) -> Self {
        Self { kind, message: redact::text(&message.into()).into_owned(), is_isolated: false }
    }

    /// Creates the error of a member that its peers cannot reach, and that we cannot ask for this reason.
    #[cfg(feature = "grpc")]
    pub(crate) fn isolated(why: &str) -> Self {
        let message = format!("no other member is connected to it; {why}");
        Self { is_isolated: true, ..Self::new(ProbeErrorKind::Unreachable, message) }
    }

    /// Returns the remedy.
    #[must_use]
    pub const fn remedy(&self) -> &'static str {
        self.kind.remedy()
    }

    /// Returns `true` if the user of etcd, or of the Kubernetes API, lacks a permission.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        names_missing_permission(&self.message)
    }

    /// Returns `true` if the same call can succeed later, without the help of a person.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        self.kind.is_transient() && !self.is_forbidden()
    }

    /// Returns the failure and its remedy, more exactly than the kind if the message allows it.
    fn explanation(&self) -> (&'static str, &'static str) {
        let says = |text| self.message.contains(text);
        match self.kind {
            ProbeErrorKind::Unauthorized if says("authentication failed") => {
                ("incorrect user name or password", "correct them")
            }
            ProbeErrorKind::Unauthorized if says("permission denied") => (
                "the etcd user lacks a role",
                "hash comparisons between members, snapshots and maintenance need the root role; \
                 grant it with `etcdctl user grant-role USER root`",
            ),
            ProbeErrorKind::ClientCertificateRefused if says("CertificateExpired") => (
                "client certificate refused as expired",
                "renew the client certificate, and check the clock",
            ),
            _ if self.is_isolated => ("unreachable", "read its log"),
            kind => (kind.words(), kind.remedy()),
        }
    }
}

impl ProbeErrorKind {
    /// Returns `true` if the cause is on our side, such as a wrong URL or certificate. Such an error says nothing about
    /// the member's health.
    #[must_use]
    pub const fn is_ours(self) -> bool {
        matches!(
            self,
            Self::NotProbed
                | Self::UnknownHost
                | Self::UntrustedServer
                | Self::ServerCertificateExpired
                | Self::ServerNameMismatch
                | Self::ClientCertificateRefused
                | Self::ServerIsPlaintext
                | Self::ServerIsTls
                | Self::Tls
                | Self::Unauthorized
                | Self::Tunnel
                | Self::OutOfReach
        )
    }

    /// Returns `true` if a restart, an election or the network may be the cause.
    pub(crate) const fn is_transient(self) -> bool {
        matches!(
            self,
            Self::Timeout
                | Self::ConnectionRefused
                | Self::ConnectionLost
                | Self::Unreachable
                | Self::UnknownHost
                | Self::NotProbed
                | Self::Tunnel
                | Self::NoLeader
                | Self::LoginNeedsQuorum
                | Self::Overloaded
        )
    }

    /// Returns `true` if a server answers, but credentials or TLS keep us out. Another attempt does not help.
    pub(crate) const fn denies_access(self) -> bool {
        self.is_ours()
            && !matches!(
                self,
                Self::NotProbed | Self::UnknownHost | Self::Tunnel | Self::OutOfReach
            )
    }

    /// Returns the failure in a few words.
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::NotProbed => "not probed",
            Self::Timeout => "no answer in time",
            Self::ConnectionRefused => "connection refused",
            Self::Unreachable => "no route to the address",
            Self::UnknownHost => "host name does not resolve",
            Self::ConnectionLost => "connection lost",
            Self::UntrustedServer => "server certificate not signed by the given CA",
            Self::ServerCertificateExpired => "server certificate expired or not yet valid",
            Self::ServerNameMismatch => "server certificate is for another host",
            Self::ClientCertificateRefused => "client certificate refused",
            Self::ServerIsPlaintext => "server speaks plain HTTP",
            Self::ServerIsTls => "server speaks TLS",
            Self::Tls => "TLS failure",
            Self::Unauthorized => "not authorized",
            Self::NoLeader => "no leader",
            Self::LoginNeedsQuorum => "the member has no leader, and a login needs a quorum",
            Self::Overloaded => "overloaded",
            Self::IsLearner => "refused by a learner",
            Self::CorruptCluster => "cluster is marked corrupt",
            Self::BadAnswer => "unintelligible answer",
            Self::Refused => "refused by the server",
            Self::Tunnel => "the port-forward does not work",
            Self::OutOfReach => "this program has no working client URL for the member",
        }
    }

    /// Returns the remedy.
    #[must_use]
    pub const fn remedy(self) -> &'static str {
        match self {
            Self::NotProbed => {
                "check that this program has enough CPU and file descriptors and, if it reaches \
                 etcd through Kubernetes, that it can get the etcd pods from the API server"
            }
            Self::Timeout => {
                "read the member's log, because a member that has started without a quorum answers nothing; also check that the process is not stopped or starved, and the network path"
            }
            Self::ConnectionRefused => {
                "check that the member runs and that the URL's port is its client port"
            }
            Self::Unreachable => {
                "check that the host is up, and the network between this program and the host"
            }
            Self::UnknownHost => "check the host name in the client URL, and DNS",
            Self::ConnectionLost => "look at the member's log; it may be restarting",
            Self::UntrustedServer => "use the CA that signed the member's serving certificate",
            Self::ServerCertificateExpired => {
                "renew the member's serving certificate, and check the clock"
            }
            Self::ServerNameMismatch => {
                "use a host name that is in the member's certificate, or add it as a subject alternative name"
            }
            Self::ClientCertificateRefused => {
                "present a client certificate that is signed by the member's --trusted-ca-file and is not expired"
            }
            Self::ServerIsPlaintext => "write the client URL with http, or serve TLS on that port",
            Self::ServerIsTls => "write the client URL with https and give a CA",
            Self::Tls => "compare the TLS versions and cipher suites of both sides",
            Self::Unauthorized => {
                "give a user with the right password and role (maintenance calls need the root role)"
            }
            Self::NoLeader => {
                "try again after etcd has elected a leader; if it elects none, the \
                quorum is lost or this member is cut off, so check that the other members run and \
                can reach it"
            }
            Self::LoginNeedsQuorum => {
                "bring the other members back, or authenticate without a password, with a client \
                 certificate whose common name is the etcd user"
            }
            Self::Overloaded => {
                "try again later; etcd cannot keep up with its requests, so if \
                this lasts, check the load and the disk latency of the members"
            }
            Self::IsLearner => "wait until the member is a voter",
            Self::CorruptCluster => {
                "compare the members' hashes at one revision with `etcdctl \
                endpoint hashkv`, and replace the member whose hash differs"
            }
            Self::BadAnswer => {
                "check that the URL is an etcd client endpoint, of an etcd version that this \
                 program supports"
            }
            Self::Refused => "read the server's message",
            Self::OutOfReach => {
                "add an endpoint that leads to this member, or run this program in the member's network"
            }
            Self::Tunnel => {
                "check the permission for pods/portforward, the API server, and the kubelet of the pod's node"
            }
        }
    }
}

impl fmt::Display for ProbeErrorKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.words())
    }
}

impl fmt::Display for ProbeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (words, remedy) = self.explanation();
        match self.message.as_str() {
            "" => write!(f, "{words}; {remedy}"),
            message => write!(f, "{words} ({message}); {remedy}"),
        }
    }
}

impl std::error::Error for ProbeError {}
