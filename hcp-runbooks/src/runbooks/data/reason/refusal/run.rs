//! Refusals about a run itself: its arguments, its journal and its key.

use super::subject::subject;

subject! {
    (cluster, namespace):

    // Arguments
    NotPem = "not-pem" {
        place: "the certificate authority of the backup store",
        problem: "the CA certificate that was given for the backup store is not in PEM format: it \
            has no line that starts with -----BEGIN",
        remedy: "convert the certificate to PEM; a program that calls the library must pass the \
            text of the certificate, not the name of its file",
        next: [GiveStoreCa],
    }
    UnknownPool { pool: String, known: String } = "unknown-pool" {
        place: "the expected nodes",
        problem: "{cluster} has no NodePool {pool}",
        remedy: "give an expected number of nodes only for the NodePools that the cluster has: \
            {known}",
        next: [ExpectNodes],
    }
    // The journal
    ClusterRecreated = "cluster-recreated" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "a restore, move or recovery of a deleted HostedCluster of this name is not finished",
        remedy: "delete Lease {namespace}/hcp-runbook to abandon that operation",
    }
    AnotherRun = "another-run" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "another restore, move or recovery has begun in {namespace}",
        remedy: "wait until that operation has ended; to learn more about it, repeat the command \
            as a dry run",
        next: [Wait],
    }
    RunEnded = "run-ended" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "the restore, move or recovery in {namespace} that was about to be run or resumed \
            has ended since it was planned",
        remedy: "to see the state of the cluster, plan again: repeat the command as a dry run",
    }
    JournalGone = "journal-gone" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "Lease {namespace}/hcp-runbook with the saved progress of this restore, move or recovery is gone",
        remedy: "a process that finishes or undoes the operation deletes this Lease, so check the \
            cluster with hcpctl status; if the operation has left anything paused or stopped, you \
            must start it by hand: {BY_HAND}",
    }
    JournalLeft { error: String } = "journal-left" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "the operation is complete, so do not run it again; only the request to delete \
            the Lease with its saved progress has failed ({error})",
        remedy: "delete Lease {namespace}/hcp-runbook if it still exists",
    }
    OtherFormat = "other-format" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "Lease {namespace}/hcp-runbook has an unfinished operation (a restore, a move or \
            a recovery) that another version of this program has begun, probably a newer one; \
            this version cannot read its saved progress",
        remedy: "finish or undo that operation with the program that began it, or {BY_HAND}",
    }
    OtherRunbook = "other-runbook" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "Lease {namespace}/hcp-runbook records that a different kind of operation than \
            the one you asked for is unfinished on this cluster",
        remedy: "hcpctl status shows whether it is a move, a restore or a recovery; finish or \
            undo it with the command that began it; if that fails, {BY_HAND}",
    }
    NothingToUndo { runbook: &'static str } = "nothing-to-undo" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "no {runbook} of {cluster} is unfinished",
        remedy: "there is nothing to undo, and a finished restore, move or recovery cannot be undone",
    }
    Unchecked { cause: String } = "unchecked" {
        place: "HostedCluster {cluster}",
        problem: "a safety check could not be made: {cause}",
        remedy: "check the connection and the permissions for the request that has failed, and \
            then repeat the command",
        next: [Wait],
    }

    // Keys
    BadKey = "bad-key" {
        place: "the key of the run",
        problem: "the idempotency key of a run must have 1 to 253 bytes",
        remedy: "give a key that only this run has, such as the UID of its Job",
    }
    AnotherKey { key: String } = "another-key" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "an operation with the idempotency key {key:?} is not finished",
        remedy: "wait until it finishes, or resume it with that key",
        next: [Wait],
    }
    ResultUnknown { key: String, lease: String, begun: Timestamp } = "result-unknown" {
        place: "Lease {lease}",
        problem: "the operation with the idempotency key {key:?} began at {begun:.0}, and has \
            ended without a result: it was ended before it had finished, or another operation has \
            replaced it, or somebody has deleted its saved progress (journal)",
        remedy: "its work may be done, half done or not begun, so check the cluster with hcpctl \
            status first, and use another idempotency key if you need a new run",
    }
    KeyUnreadable { lease: String } = "key-unreadable" {
        place: "Lease {lease}",
        problem: "this idempotency key was used before, and this version cannot read its record \
            in Lease {lease}",
        remedy: "update this program, or use another idempotency key if you need a new run",
    }
}
