//! The finding of each command that looks after a store: can a default restore choose its data?

use hcp::core::Printable;
use hcp::etcd::backup::BackupStore;

use crate::exit::{Finding, Findings, causes};
use crate::hints::doubt_with_hints;
use crate::output::note;

/// Prints the refusal that a default restore would get now, with its ways out.
///
/// The command has done its own work by now, so even a store that fails is only a finding.
pub(crate) async fn check(store: &BackupStore, cluster: &str) -> Findings {
    let shown = Printable::new(cluster);
    match Box::pin(store.doubt(cluster)).await {
        Ok(None) => Findings::NONE,
        Ok(Some(doubt)) => {
            let text = doubt_with_hints(&doubt, cluster);
            note(format!("error: the data of {shown} need a decision: {text}"));
            Finding::DataInDoubt.into()
        }
        Err(error) => {
            let cause = causes(&error).join(": ");
            note(format!("error: cannot check whether {shown} has lost data: {cause}"));
            Finding::Unchecked.into()
        }
    }
}
