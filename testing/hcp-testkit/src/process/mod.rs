//! A supervisor of etcd members that are processes on this machine, for tests and demos.
//!
//! The runtime directory has a record, a log and a lock file for each member. So another process can take over if the
//! one that started etcd is killed. A process is identified by its pid and its start time, so a signal never reaches
//! another process with the same pid.

mod control;
mod data;
mod last_words;
mod member;
mod pid;
mod record;
mod session;

pub use control::LocalMembers;
pub use member::LocalMember;
pub use pid::ProcessId;
