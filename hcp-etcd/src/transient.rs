//! Tells the errors of other libraries that can pass by themselves from those that stay.

use std::io::{Error, ErrorKind};

/// Returns `true` if a network, or a file system behind one, may work again soon.
pub(crate) fn is_transient_io(error: &Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::ConnectionRefused
            | ErrorKind::ConnectionReset
            | ErrorKind::ConnectionAborted
            | ErrorKind::HostUnreachable
            | ErrorKind::NetworkUnreachable
            | ErrorKind::NetworkDown
            | ErrorKind::StaleNetworkFileHandle
            | ErrorKind::ResourceBusy
            | ErrorKind::TimedOut
            | ErrorKind::Interrupted
    )
}

#[cfg(all(test, feature = "backup", feature = "kube"))]
mod tests {
    use std::path::PathBuf;

    use super::*;
    use crate::backup::BackupError;
    use crate::snapshot::RestoreError;

    #[test]
    fn a_wrapped_cause_decides_whether_a_backup_is_tried_again() {
        let attachment = |source| BackupError::Attachment { cluster: String::new(), source };
        for (kind, expected) in [
            (ErrorKind::ConnectionRefused, true),
            (ErrorKind::ConnectionReset, true),
            (ErrorKind::TimedOut, true),
            (ErrorKind::PermissionDenied, false),
            (ErrorKind::StorageFull, false),
        ] {
            let path = PathBuf::new;
            for error in [
                BackupError::File { path: path(), source: kind.into() },
                BackupError::Output { object: String::new(), source: kind.into() },
                RestoreError::Io { path: path(), operation: "write", source: kind.into() }.into(),
                attachment(Error::from(kind).into()),
            ] {
                assert_eq!(error.is_retryable(), expected, "{error:?}");
            }
        }
        for (code, expected) in [(408, true), (429, true), (503, true), (403, false), (404, false)]
        {
            let status = serde_json::from_value(serde_json::json!({ "code": code })).unwrap();
            assert_eq!(attachment(kube::Error::Api(status).into()).is_retryable(), expected);
        }
        assert!(BackupError::from(RestoreError::Busy { data_dir: PathBuf::new() }).is_retryable());
    }
}
