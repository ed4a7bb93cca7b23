//! The released ways into the runbooks that [`Request`](super::Request) has replaced.

mod move_cluster;
mod recover;
mod restore;
