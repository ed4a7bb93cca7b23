//! The variables of `etcdctl`, which stand in for missing flags.
//!
//! Beside `--endpoints`, they may be meant for another etcd. So they count only if the flags alone
//! are not enough.

use std::path::PathBuf;

use anyhow::Result;
use hcp::etcd::recovery::Depth;
use hcp::etcd::{Client, ClientOptions, Secret, Tls};

use super::Credentials;
use crate::exit::Finding;
use crate::output::note;
use crate::store::variable;

/// The variables of `etcdctl` that name an etcd, without their prefix.
const VARIABLES: [&str; 5] = ["ENDPOINTS", "CACERT", "CERT", "KEY", "USER"];

/// The result of a trial with some credentials, from worst to best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Access {
    Refused,
    NoAnswer,
    MemberList,
    Keys,
}

impl Credentials {
    /// `is_named_by_variables` is `true` if no flag has named the endpoints.
    pub(super) async fn options(
        &self,
        endpoints: &[String],
        is_named_by_variables: bool,
    ) -> Result<ClientOptions> {
        let mut tls = self.tls()?;
        let mut user = self.user()?;
        if is_named_by_variables {
            tls = tls.map_or_else(|| self.completed_tls(), |tls| Ok(Some(tls)))?;
            user = user.map_or_else(user_of_variables, |user| Ok(Some(user)))?;
        }
        let is_plain = endpoints.iter().any(|url| url.starts_with("http://"));
        let lacks_ca = tls.is_none() && of_etcdctl("CACERT").is_some();
        let has_certificate =
            self.cert.is_some() || (is_named_by_variables && self.cacert.is_none());
        let lacks_tls =
            !is_plain && (lacks_ca || (!has_certificate && of_etcdctl("CERT").is_some()));
        let lacks_user = user.is_none() && of_etcdctl("USER").is_some();
        let given = options_of(tls.clone(), user.clone());
        if !lacks_tls && !lacks_user {
            return Ok(given);
        }
        let access = try_out(endpoints, &given).await;
        if access == Access::Keys {
            return Ok(given);
        }
        let tls = if lacks_tls { self.completed_tls() } else { Ok(tls) };
        let user = if lacks_user { user_of_variables() } else { Ok(user) };
        match tls.and_then(|tls| Ok(options_of(tls, user?))) {
            completed if access == Access::Refused => completed,
            Ok(completed) if try_out(endpoints, &completed).await > access => Ok(completed),
            Ok(_) => {
                note(
                    "note: continuing without the credentials in ETCDCTL_*: they were tried, and \
                     give no more access to etcd than the connection has without them",
                );
                Ok(given)
            }
            Err(error) => {
                note(format!("note: the credentials in ETCDCTL_* are not used: {error:#}"));
                Ok(given)
            }
        }
    }

    /// Takes each file from its flag, or else from its variable.
    fn completed_tls(&self) -> Result<Option<Tls>> {
        let files = [(&self.cacert, "CACERT"), (&self.cert, "CERT"), (&self.key, "KEY")];
        match files.map(|(flag, name)| flag.clone().or_else(|| of_etcdctl(name).map(PathBuf::from)))
        {
            [None, None, None] => Ok(None),
            [Some(ca), None, None] => Ok(Some(Tls::from_ca_file(ca)?)),
            [Some(ca), Some(cert), Some(key)] => Ok(Some(Tls::from_files(ca, cert, key)?)),
            _ => Err(Finding::Usage
                .because("ETCDCTL_CERT, ETCDCTL_KEY and ETCDCTL_CACERT must be set together")),
        }
    }
}

fn options_of(tls: Option<Tls>, user: Option<(String, Secret)>) -> ClientOptions {
    let options = tls.into_iter().fold(ClientOptions::default(), ClientOptions::with_tls);
    user.into_iter().fold(options, |options, (name, password)| options.with_user(name, password))
}

async fn try_out(endpoints: &[String], options: &ClientOptions) -> Access {
    let client = match Client::discover(endpoints, options.clone()).await {
        Ok(client) => client,
        Err(error) if error.is_retryable() => return Access::NoAnswer,
        Err(_) => return Access::Refused,
    };
    let members = Box::pin(client.observe(Depth::Status)).await.members;
    let reads = members.into_iter().any(|it| it.read.is_ok_and(|read| read.position.is_some()));
    if reads { Access::Keys } else { Access::MemberList }
}

/// Returns `true` if the environment names an etcd, as it does for `etcdctl`.
pub(crate) fn has_variables() -> bool {
    VARIABLES.into_iter().any(|name| of_etcdctl(name).is_some())
}

pub(super) fn of_etcdctl(name: &str) -> Option<String> {
    variable(&format!("ETCDCTL_{name}"))
}

fn user_of_variables() -> Result<Option<(String, Secret)>> {
    let Some(user) = of_etcdctl("USER") else { return Ok(None) };
    match (of_etcdctl("PASSWORD"), user.split_once(':')) {
        (Some(password), _) => Ok(Some((user, password.into()))),
        (None, Some((name, password))) => Ok(Some((name.to_owned(), password.into()))),
        (None, None) => {
            Err(Finding::Usage.because("ETCDCTL_USER needs a password; set ETCDCTL_PASSWORD"))
        }
    }
}
