//! [`ContainerCredentials`]: the temporary keys that ECS, EKS Pod Identity or a local agent serves.

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use hyper::Uri;
use hyper::header::{AUTHORIZATION, HeaderValue};
use jiff::Timestamp;
use object_store::CredentialProvider;
use object_store::aws::AwsCredential;
use object_store::client::{HttpRequest, HttpRequestBody, HttpService as _};
use serde::Deserialize;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use super::environment::Environment;
use super::file_threads::{FILE_PATIENCE, FileThreads};
use super::followed::no_credentials;
use super::http::Http;
use crate::backup::BackupError;
use crate::clock::{Clock as _, SystemClock};
use crate::grpc::Secret;

/// The server of ECS, to which a relative URI belongs.
const ECS: &str = "http://169.254.170.2";
/// The time before its end at which a key is replaced.
const MARGIN: Duration = Duration::from_secs(5 * 60);
/// The least time for which a key is used. Our clock may be wrong.
const SHORTEST_USE: Duration = Duration::from_secs(1);
/// The pauses between attempts while the agent does not answer.
const PAUSES: [Duration; 3] =
    [Duration::from_millis(200), Duration::from_secs(1), Duration::from_secs(3)];

/// The source of a container's keys. `object_store` would ask the machine unless the token is in a file.
#[derive(Debug)]
pub(super) struct ContainerCredentials {
    url: Uri,
    token_file: Option<String>,
    token: Option<Secret>,
    http: Http,
    thread: FileThreads,
    /// The present key, and the time at which it is replaced.
    present: Mutex<Option<(Arc<AwsCredential>, Instant)>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct IssuedKey {
    access_key_id: String,
    secret_access_key: String,
    token: Option<String>,
    expiration: Option<Timestamp>,
}

impl ContainerCredentials {
    /// Returns `None` if no variable names a URL.
    pub(super) fn of(environment: &Environment, http: &Http) -> Result<Option<Self>, BackupError> {
        let relative = environment.get("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
        let full = || environment.get("AWS_CONTAINER_CREDENTIALS_FULL_URI").map(str::to_owned);
        let relative = relative.map(|path| format!("{ECS}/{}", path.trim_start_matches('/')));
        let Some(url) = relative.or_else(full) else { return Ok(None) };
        let url =
            url.parse::<Uri>().ok().filter(|url| url.scheme().is_some()).ok_or_else(|| {
                let problem = "the URL of the container's credentials is malformed; write \
                http://HOST/PATH in AWS_CONTAINER_CREDENTIALS_FULL_URI";
                BackupError::Config(problem.to_owned())
            })?;
        Ok(Some(Self {
            url,
            token_file: environment.get("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE").map(Into::into),
            token: environment.get("AWS_CONTAINER_AUTHORIZATION_TOKEN").map(Secret::new),
            http: http.clone(),
            thread: FileThreads::new(1),
            present: Mutex::default(),
        }))
    }

    async fn request(&self) -> Result<HttpRequest, String> {
        let token = if let Some(file) = self.token_file.clone() {
            let read = self.thread.run(FILE_PATIENCE, move || fs::read_to_string(file)).await;
            Some(read.and_then(|read| read).map_err(|error| {
                format!("the file in AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE is unreadable: {error}")
            })?)
        } else {
            self.token.as_ref().map(|token| token.reveal().to_owned())
        };
        let mut request = HttpRequest::new(HttpRequestBody::empty());
        *request.uri_mut() = self.url.clone();
        if let Some(token) = token {
            let mut token = HeaderValue::from_str(token.trim())
                .map_err(|_| "the authorization token is malformed; write it as one line")?;
            token.set_sensitive(true);
            request.headers_mut().insert(AUTHORIZATION, token);
        }
        Ok(request)
    }

    async fn fetch(&self) -> Result<IssuedKey, String> {
        let (request, mut pauses) = (self.request().await?, PAUSES.into_iter());
        let answer = loop {
            let answer = self.http.call(request.clone()).await;
            let status = answer.as_ref().ok().map(|answer| answer.status().as_u16());
            match (status, pauses.next()) {
                (None | Some(429 | 500..), Some(pause)) => sleep(pause).await,
                _ => break answer.map_err(|error| error.to_string())?,
            }
        };
        if !answer.status().is_success() {
            return Err(format!("status code: {}", answer.status()));
        }
        let body = answer.into_body().bytes().await.map_err(|error| error.to_string())?;
        // The parser's error could repeat a secret. `object_store` panics at a malformed header.
        let key = serde_json::from_slice(&body).ok().filter(|key: &IssuedKey| {
            let texts = key.token.iter().chain([&key.access_key_id]);
            texts.flat_map(|text| text.bytes()).all(|byte| byte.is_ascii_graphic())
        });
        key.ok_or_else(|| "the answer has no valid access key".to_owned())
    }
}

#[async_trait]
impl CredentialProvider for ContainerCredentials {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let mut present = self.present.lock().await;
        if let Some((key, _)) = present.as_ref().filter(|(_, due)| Instant::now() < *due) {
            return Ok(Arc::clone(key));
        }
        let issued = self.fetch().await.map_err(|problem| {
            no_credentials(format!("cannot get the container's credentials: {problem}"))
        })?;
        let left = issued.expiration.map(|end| end.duration_since(SystemClock.now()));
        let usable = left.map_or(MARGIN, |left| {
            Duration::try_from(left).unwrap_or_default().saturating_sub(MARGIN).max(SHORTEST_USE)
        });
        let IssuedKey { access_key_id: key_id, secret_access_key: secret_key, token, .. } = issued;
        let key = Arc::new(AwsCredential { key_id, secret_key, token });
        *present = Some((Arc::clone(&key), Instant::now() + usable));
        Ok(key)
    }
}
