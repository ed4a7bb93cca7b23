//! A release with one small library, which each test changes.

use super::*;
use crate::metadata::CRATES;

const LIBRARY: &str = "\
//! Start with [`open`], or with `rules!`.
pub mod backup {
    pub struct Store {
        pub limit: u8,
    }
    impl Store {
        /// ```
        /// # use hcp::backup::Store;
        /// Store { limit: 1 }.prune(3)?;
        /// # Ok::<(), ()>(())
        /// ```
        pub fn prune(&self, _last: u8) -> Result<(), ()> {
            Ok(())
        }
        pub fn verify(&self) {}
        pub fn upload(&self) {}
        pub fn unknown(&self) {}
    }
    pub enum Moment {
        Latest,
        LastGood,
    }
}
pub struct Drill;
impl Drill {
    pub fn verify(&self) {}
}
pub fn open() {}
#[macro_export]
macro_rules! rules { () => {} }
";
const MANIFEST: &str = "[features]\ngzip = []\n";
const PAGE: &str = "\
`hcp::backup::Store` has `verify`, for `Moment::LastGood`. `hcpctl unknown` needs the feature `gzip`.

```sh
ls
```
";
const EXAMPLE: &str = "fn main() {\n    hcp::backup::Store { limit: 1 }.upload();\n}\n";

fn checkout(folder: &Path, change: impl Fn(&str) -> String) -> Sources {
    for name in CRATES.into_iter().chain(["hcp/src", "docs", "examples"]) {
        fs::create_dir_all(folder.join(name)).unwrap();
    }
    for (file, text) in [
        ("hcp/src/lib.rs", LIBRARY),
        ("hcp/Cargo.toml", MANIFEST),
        ("README.md", ""),
        ("docs/STORES.md", PAGE),
        ("examples/take.rs", EXAMPLE),
    ] {
        fs::write(folder.join(file), change(text)).unwrap();
    }
    Sources::read(folder.to_owned()).unwrap()
}

/// Returns the breaks after `old` has become `new`. The changelog's open section has the text `open`.
fn breaks(old: &str, new: &str, open: &str) -> Vec<String> {
    let test = format!("hcp-released-{}-{:?}", std::process::id(), std::thread::current().id());
    let folder = std::env::temp_dir().join(test);
    let released = checkout(&folder.join("released"), str::to_owned);
    let today = checkout(&folder.join("today"), |text| text.replacen(old, new, 1));
    Run::new("rustc")
        .args(["hcp/src/lib.rs", "--crate-name=hcp", "--crate-type=lib", "--emit=metadata"])
        .args(["--edition=2024"])
        .dir(&today.folder)
        .capture()
        .unwrap();
    let libraries = [("hcp".to_owned(), today.folder.join("libhcp.rmeta"))].into();
    let steps = UpgradeSteps::of(&format!(
        "# Changelog\n\n## 2.0.0 (not released yet)\n\n{open}\n\n\
         ## 1.0.0, commit abc\n\n### Required actions\n\n1. Use `Store::{{upload, verify}}`.\n"
    ));
    let breaks = unexplained_breaks(&released, &today, &Compiler { libraries }, &steps);
    fs::remove_dir_all(folder).unwrap();
    breaks.unwrap()
}

fn step(code: &str) -> String {
    format!("### Further upgrade steps\n\n- Another step.\n- Do not use\n  `{code}`.")
}

#[test]
fn a_name_that_no_page_shows_may_go() {
    for (old, new) in [
        ("pub fn unknown", "fn unknown"),
        ("Latest,", ""),
        ("impl Drill {\n    pub fn", "impl Drill {\n    fn"),
    ] {
        assert_eq!(breaks(old, new, ""), [""; 0], "{old}");
    }
}

#[test]
fn a_shown_name_may_go_only_with_its_upgrade_step() {
    for (old, new, page, name) in [
        ("pub fn verify", "pub(crate) fn verify", "docs/STORES.md", "Store::verify"),
        ("LastGood,", "", "docs/STORES.md", "Moment::LastGood"),
        ("gzip = []", "", "docs/STORES.md", "gzip"),
        ("#[macro_export]", "", "hcp/src/lib.rs", "rules"),
        ("pub fn open", "pub fn connect", "hcp/src/lib.rs", "open"),
    ] {
        let name_in_step = if name == "gzip" { "hcp/gzip" } else { name };
        let found = breaks(old, new, "");
        assert!(
            matches!(&found[..], [one] if one.starts_with(page) && one.ends_with(&format!("{name}` is gone"))),
            "{found:?}"
        );
        assert_eq!(breaks(old, new, &step(name_in_step)), [""; 0]);
    }
}

#[test]
fn news_and_steps_for_other_names_explain_nothing() {
    for open in ["### New\n\n- `Store::verify`".to_owned(), step("Drill::verify")] {
        assert_eq!(breaks("pub fn verify", "fn verify", &open).len(), 1, "{open}");
    }
}

#[test]
fn code_that_no_longer_compiles_passes_only_with_its_upgrade_step() {
    for (old, new, place, explained_by) in [
        ("pub fn upload", "pub fn save", "examples/take.rs:2", "Store::upload"),
        ("upload(&self", "upload(&self, _: u8", "examples/take.rs:2", "examples/take.rs:2"),
        ("_last: u8", "_last: &str", "hcp/src/lib.rs:9", "hcp/src/lib.rs:9"),
    ] {
        for open in [String::new(), step("examples/take.rs:1")] {
            let found = breaks(old, new, &open);
            let is_error = |line: &str| line.starts_with(&format!("{place}: error[E0"));
            assert!(matches!(&found[..], [one] if is_error(one)), "{found:?}");
        }
        assert_eq!(breaks(old, new, &step(explained_by)), [""; 0]);
    }
}

#[test]
fn a_path_in_the_prose_must_stay() {
    let found = breaks("pub mod backup", "pub use backup::*;\nmod backup", "");
    assert!(found.iter().any(|line| line.starts_with("docs/STORES.md:1: error")), "{found:?}");
}

#[test]
fn a_release_that_the_clone_lacks_is_an_error() {
    let folder = std::env::temp_dir().join(format!("hcp-no-release-{}", std::process::id()));
    let error = unpack("00000000", &folder).map(drop).unwrap_err().to_string();
    fs::remove_dir_all(folder).unwrap();
    assert!(error.contains("git fetch --unshallow"), "{error}");
}
