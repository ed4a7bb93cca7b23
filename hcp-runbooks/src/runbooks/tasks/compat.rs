//! The released ways into the runbooks that [`Request`](crate::runbooks::Request) has replaced.

mod move_cluster;
mod recover;
mod restore;
