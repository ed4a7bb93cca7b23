//! Gives `hcpctl` the stores of the journeys, and compares its output with snapshots and pages.

use hcp::etcd::backup::BackupStore;
use hcp_testkit::S3Server;
use hcp_testkit::manual::{Page, masked};

use crate::age_keys::{IDENTITY, RECIPIENT, reading};
use crate::ctl::{Ctl, Printed};
use crate::two_sides::World;

impl World {
    /// Returns a user of both sides and of the store.
    pub(crate) fn ctl(&self) -> Ctl {
        Ctl::of_two(&self.source.env, &self.destination.env).with_s3(&self.s3)
    }
}

impl Ctl {
    /// Puts the store into `HCP_STORE`. `ca.crt` is its certificate authority.
    pub(crate) fn with_s3(mut self, s3: &S3Server) -> Self {
        let config = s3.config();
        // The pods of etcd have a `localhost` of their own.
        let endpoint = config.endpoint.as_ref().unwrap().replace("localhost", "127.0.0.1");
        self.write("ca.crt", &std::fs::read_to_string(s3.ca()).unwrap());
        self.variables.extend([
            ("HCP_STORE", format!("s3://{}", config.bucket)),
            ("HCP_STORE_ENDPOINT", endpoint),
            ("HCP_UNENCRYPTED", "1".to_owned()),
            ("AWS_CA_BUNDLE", "ca.crt".to_owned()),
            ("AWS_ACCESS_KEY_ID", S3Server::KEY_ID.to_owned()),
            ("AWS_SECRET_ACCESS_KEY", S3Server::SECRET.to_owned()),
        ]);
        self
    }

    /// Writes `key.txt` and `recipients.txt`, and returns the store that they encrypt.
    pub(crate) fn encrypted_store(&self) -> BackupStore {
        self.write("key.txt", IDENTITY);
        self.write("recipients.txt", RECIPIENT);
        reading(&self.directory().join("store"))
    }
}

impl Printed {
    /// Returns the notes, and then the result. Only a slow run has notes such as `still planning…`.
    pub(crate) fn text(&self) -> String {
        let notes = self.err.split_inclusive('\n');
        let notes: String = notes.filter(|line| !line.starts_with("still ")).collect();
        format!("{notes}\n{}", self.out).trim().to_owned()
    }

    /// Compares the output with a file in `snapshots/`. `INSTA_UPDATE=always` writes that file.
    pub(crate) fn assert_snapshot(&self, name: &str) -> &Self {
        insta::with_settings!({ prepend_module_to_snapshot => false, omit_expression => true }, {
            insta::assert_snapshot!(name, masked(&self.text()));
        });
        self
    }

    /// Checks that a page shows this output below a command that begins with these words.
    pub(crate) fn assert_shown(&self, page: &str, words: &str) -> &Self {
        let text = self.text();
        let is_shown = Page::read(page).unwrap().shows(words, &text);
        assert!(is_shown, "{page} shows another output of `{words}` than\n{text}");
        self
    }

    /// Checks that a page has each step of this plan, by its name.
    pub(crate) fn assert_steps_listed(&self, page: &str) -> &Self {
        let page = Page::read(page).unwrap();
        let text = self.text();
        let numbered = text.lines().filter_map(|line| line.trim().split_once(". "));
        let steps: Vec<_> = numbered.filter(|(number, _)| number.parse::<u8>().is_ok()).collect();
        assert!(!steps.is_empty(), "{text}");
        for (_, step) in steps {
            assert!(page.text.contains(step), "{} lacks the step `{step}`", page.path);
        }
        self
    }
}
