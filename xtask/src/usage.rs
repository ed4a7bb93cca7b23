//! Checks that an example explains itself, and that a wrong call never runs its sample instead.

use std::path::Path;
use std::process::Command;

use crate::error::{Error, Result};

const MISSING: &str = "/no/such/folder";

pub(crate) fn check(program: &Path) -> Result<()> {
    let calls: [(&[&str], bool); 4] =
        [(&["--help"], true), (&["--unknown"], false), (&[MISSING], false), (&[MISSING; 7], false)];
    for (arguments, is_valid) in calls {
        let call = format!("`{} {}`", program.display(), arguments.join(" "));
        let fail =
            |why: String| Error::new(&call, why, "read the arguments with examples/usage.rs");
        let output = Command::new(program).args(arguments).env("KUBECONFIG", MISSING).output();
        let output = output.map_err(|error| fail(error.to_string()))?;
        if output.status.success() != is_valid || output.stdout.is_empty() == is_valid {
            return Err(fail(format!(
                "{}, with {} bytes of output",
                output.status,
                output.stdout.len()
            )));
        }
    }
    Ok(())
}
