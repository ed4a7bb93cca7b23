//! `cargo xtask demo`: builds and runs `examples/demo`.

use std::thread;

use crate::error::Result;
use crate::run::Run;
use crate::setup::Tools;

/// Compiles the demo while etcd is found or built, then runs it.
pub(crate) fn run() -> Result<()> {
    let cargo = |command| {
        Run::cargo([
            command,
            "--quiet",
            "--profile=unoptimized",
            "--package=hcp-demo",
            "--example=demo",
        ])
    };
    let tools = Tools::default();
    tools.protoc()?;
    println!("compiling the demo (some minutes, once)");
    thread::scope(|scope| {
        // `tools` keeps the result.
        scope.spawn(|| tools.with_any_etcd());
        cargo("build").quietly("fix what the compiler names above")
    })?;
    cargo("run").with_assets(&tools.with_any_etcd()?).show("see the error above")
}
