//! Compiles the examples of the README. The stage `package` compiles them with the packaged crates, too.
#![allow(
    dead_code,
    unreachable_pub,
    clippy::pedantic,
    clippy::print_stdout,
    clippy::disallowed_methods,
    reason = "the code of a program outside this workspace"
)]

#[path = "../xtask/consumer/lib.rs"]
mod consumer;
