//! [`Profile`]: a section of Amazon's files `~/.aws/config` and `~/.aws/credentials`.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use async_trait::async_trait;
use configparser::ini::Ini;
use object_store::CredentialProvider;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key, AwsCredential};

use super::environment::Environment;
use super::followed::Followed;
use crate::backup::BackupError;

const DEFAULT: &str = "default";
/// The number of bytes of a file that are read.
const FILE_LIMIT: u64 = 16 << 20;

/// The name of a profile, and the files in which it is looked for.
#[derive(Debug, Clone)]
struct Location {
    name: String,
    config: Option<PathBuf>,
    credentials: Option<PathBuf>,
}

/// The settings of a profile. The default profile may have none.
pub(in crate::backup) struct Profile {
    location: Location,
    settings: BTreeMap<String, String>,
}

/// The access key of a profile. The kubelet replaces its files when their Secret is rotated.
#[derive(Debug)]
struct AccessKey(Followed<Arc<AwsCredential>>);

impl Profile {
    /// Reads the named profile, or else that of `AWS_PROFILE`, or else the default one.
    pub(in crate::backup) fn read(
        name: Option<&str>,
        environment: &Environment,
    ) -> Result<Self, BackupError> {
        let file = |variable, default| {
            let path = environment.get(variable).unwrap_or(default);
            match path.strip_prefix("~/") {
                Some(rest) => Some(Path::new(environment.get("HOME")?).join(rest)),
                None => Some(path.into()),
            }
        };
        let location = Location {
            name: name.or_else(|| environment.get("AWS_PROFILE")).unwrap_or(DEFAULT).to_owned(),
            config: file("AWS_CONFIG_FILE", "~/.aws/config"),
            credentials: file("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials"),
        };
        location.read()
    }

    pub(in crate::backup) fn get(&self, setting: &str) -> Option<&str> {
        self.settings.get(setting).map(String::as_str)
    }

    /// Returns `addressing_style`, which is an indented line below the setting `s3`.
    pub(in crate::backup) fn addressing_style(&self) -> Option<&str> {
        let lines =
            self.get("s3").unwrap_or_default().lines().filter_map(|line| line.split_once('='));
        let mut styles = lines.filter(|(name, _)| name.trim() == "addressing_style");
        styles.next().map(|(_, style)| style.trim()).or_else(|| self.get("addressing_style"))
    }

    pub(in crate::backup) fn has_credentials(&self) -> bool {
        self.get("aws_access_key_id").is_some() || self.get("web_identity_token_file").is_some()
    }

    /// Returns the error for a profile without credentials, if a variable names their file.
    pub(in crate::backup) fn without_credentials(&self) -> BackupError {
        self.location.error(
            "has no credentials; correct AWS_PROFILE or the file, or unset \
             AWS_SHARED_CREDENTIALS_FILE to use the role of this machine",
        )
    }

    /// Gives the profile's credentials to `builder`, if it has any.
    pub(in crate::backup) fn add_credentials(
        &self,
        builder: AmazonS3Builder,
    ) -> Result<AmazonS3Builder, BackupError> {
        if let (Some(role), Some(token)) =
            (self.get("role_arn"), self.get("web_identity_token_file"))
        {
            return Ok(builder
                .with_config(Key::RoleArn, role)
                .with_config(Key::WebIdentityTokenFile, token)
                .with_config(
                    Key::RoleSessionName,
                    self.get("role_session_name").unwrap_or("hcp"),
                ));
        }
        // Going on would act as somebody else than the profile means.
        let unsupported =
            ["role_arn", "sso_session", "sso_start_url", "login_session", "credential_process"];
        if let Some(setting) = unsupported.iter().find(|setting| self.get(setting).is_some()) {
            return Err(self.location.error(&format!(
                "gets its credentials through {setting}, which is not supported; set the variables that `aws configure export-credentials --format env` prints"
            )));
        }
        if self.get("aws_access_key_id").is_none() && self.get("aws_secret_access_key").is_none() {
            return match (self.get("web_identity_token_file"), self.get("aws_session_token")) {
                (Some(_), _) => Err(self.location.error("has no role_arn; add it")),
                (_, Some(_)) => Err(self.location.error("has no aws_access_key_id; add it")),
                (None, None) => Ok(builder),
            };
        }
        let location = self.location.clone();
        let files = self.location.config.iter().chain(&self.location.credentials);
        let load = move || location.clone().read()?.access_key().map(Arc::new);
        let key = Followed::load("the access key of the AWS profile", files, load)?;
        Ok(builder.with_credentials(Arc::new(AccessKey(key))))
    }

    fn access_key(&self) -> Result<AwsCredential, BackupError> {
        let value = |setting| match self.get(setting) {
            Some(value) if value.bytes().all(|byte| byte.is_ascii_graphic()) => {
                Ok(value.to_owned())
            }
            Some(_) => Err(self
                .location
                .error(&format!("has a malformed {setting}; remove blanks and comments from it"))),
            None => Err(self.location.error(&format!("has no {setting}; add it"))),
        };
        Ok(AwsCredential {
            key_id: value("aws_access_key_id")?,
            secret_key: value("aws_secret_access_key")?,
            token: self.get("aws_session_token").map(|_| value("aws_session_token")).transpose()?,
        })
    }
}

impl Location {
    fn read(self) -> Result<Profile, BackupError> {
        let mut found = Vec::new();
        for (path, prefix) in [(&self.config, "profile "), (&self.credentials, "")] {
            let Some(path) = path else { continue };
            let ini = read_ini(path).map_err(|problem| {
                BackupError::Config(format!(
                    "{}: {problem}; correct this file of AWS profiles",
                    path.display()
                ))
            })?;
            for (title, section) in ini.get_map_ref() {
                let name =
                    title.strip_prefix(prefix).or_else(|| (title == DEFAULT).then_some(DEFAULT));
                if name.is_some_and(|name| name.trim().trim_matches('"') == self.name) {
                    found.push(section.clone());
                }
            }
        }
        if found.is_empty() && self.name != DEFAULT {
            return Err(self.error("does not exist; check AWS_PROFILE or `S3Config::profile`"));
        }
        // The file of credentials comes last, so it wins.
        let settings = found.into_iter().flatten().filter_map(|(key, value)| {
            Some((key.to_ascii_lowercase(), value.filter(|value| !value.is_empty())?))
        });
        Ok(Profile { settings: settings.collect(), location: self })
    }

    fn error(&self, problem: &str) -> BackupError {
        let files: Vec<_> = self
            .config
            .iter()
            .chain(&self.credentials)
            .map(|file| file.display().to_string())
            .collect();
        let files = files.join(" or ");
        BackupError::Config(format!("the AWS profile {} in {files} {problem}", self.name))
    }
}

#[async_trait]
impl CredentialProvider for AccessKey {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        Ok(self.0.current().await)
    }
}

/// Parses a file. One that is missing, or in a closed directory, has no sections.
fn read_ini(path: &Path) -> Result<Ini, String> {
    let mut ini = Ini::new_cs();
    ini.set_inline_comment_symbols(Some(&[]));
    // Indented lines are the settings of one service.
    ini.set_multiline(true);
    if path.exists() {
        let text = File::open(path).and_then(|file| io::read_to_string(file.take(FILE_LIMIT)));
        let text = text.map_err(|error| error.to_string())?;
        ini.read(text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n"))?;
    }
    Ok(ini)
}
