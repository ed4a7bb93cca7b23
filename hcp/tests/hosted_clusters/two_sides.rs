//! [`World`]: the two sides of `hcp-testkit`, as a type to which the journeys can add methods.

use std::ops::Deref;

use hcp::runbooks::{MoveChoices, Plan, Request, RunOptions, RunResult, Stopped};
use hcp_testkit::played::TwoSides;
pub(crate) use hcp_testkit::played::{NAMESPACE, PATIENCE, Side};
use kube::Client;

use crate::requests::RequestExt as _;

const PROD: &str = "clusters/prod";

pub(crate) struct World(TwoSides);

impl World {
    pub(crate) async fn new() -> Self {
        Self(TwoSides::create().await)
    }

    pub(crate) fn request_with(
        &self,
        source: &Client,
        destination: &Client,
    ) -> Request<MoveChoices> {
        let ca = std::fs::read_to_string(self.s3.ca()).unwrap();
        hcp::move_cluster(source, destination, PROD, &self.store)
            .options(RunOptions::default().with_store_ca(ca))
            .choices(MoveChoices::default().without_whole_backup(true))
    }

    /// Returns the move, with the clients of the administrators.
    pub(crate) fn request(&self) -> Request<MoveChoices> {
        self.request_with(&self.source.env.client(), &self.destination.env.client())
    }

    pub(crate) fn undo_request(&self) -> Request<MoveChoices> {
        self.request().undo(true)
    }

    pub(crate) async fn plan(
        &self,
        source: &Client,
        destination: &Client,
    ) -> Result<Plan, Stopped> {
        self.request_with(source, destination).ready().await
    }

    pub(crate) async fn undo(&self) -> Result<RunResult, Stopped> {
        self.undo_request().run(|progress| eprintln!("{progress}")).await
    }
}

impl Deref for World {
    type Target = TwoSides;

    fn deref(&self) -> &TwoSides {
        &self.0
    }
}
