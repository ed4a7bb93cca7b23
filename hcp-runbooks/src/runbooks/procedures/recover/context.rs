//! [`DecisionContext`]: the input of every decision of a recovery.

use hcp_core::jiff::Timestamp;

use super::state::RecoverState;
use crate::runbooks::data::decision::{Decision, SideReader, Views, refuse};
use crate::runbooks::data::location::Side;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::recovered::Nodes;
use crate::runbooks::data::view::machines::CapiObject;
use crate::runbooks::data::view::platform::NodeHome;
use crate::runbooks::data::view::roots::Cluster;
use crate::runbooks::rules::hosts;
use crate::runbooks::rules::sides::Sides;

/// The caller's wish for machines whose nodes do not report. It holds for one call.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) enum SilentNodes {
    #[default]
    Await,
    Leave,
}

#[derive(Clone, Copy)]
pub(crate) struct DecisionContext<'a> {
    pub(crate) state: &'a RecoverState,
    pub(crate) silent_nodes: SilentNodes,
    /// The objects in the backup.
    pub(crate) archive: SideReader<'a>,
    pub(crate) destination: SideReader<'a>,
}

impl<'a> DecisionContext<'a> {
    pub(crate) const fn new(
        state: &'a RecoverState,
        silent_nodes: SilentNodes,
        views: &'a Views,
        now: Timestamp,
    ) -> Self {
        Self {
            state,
            silent_nodes,
            archive: views.reader(Side::Source, now),
            destination: views.reader(Side::Destination, now),
        }
    }

    pub(super) fn sides(self) -> Sides<'a> {
        Sides {
            source: self.archive,
            destination: self.destination,
            run: &self.state.run,
            is_undo: false,
        }
    }

    pub(super) fn original(self) -> Decision<&'a Cluster> {
        self.archive.cluster()?.map_or_else(|| refuse(Refusal::ArchiveUnreadable), Ok)
    }

    pub(crate) fn nodes(self) -> Decision<Nodes> {
        Ok(match &self.original()?.node_home {
            NodeHome::Elsewhere => Nodes::Adopted,
            NodeHome::Agents { namespace } => {
                // Version 0.1.0 has saved no Agents.
                let machines = self.archive.machines()?;
                let lacking = hosts::without_agent(self.archive, namespace, machines)?.len();
                let with_host = machines.iter().filter(|object| object.has_host()).count();
                if lacking > 0 && lacking == with_host { Nodes::Unmanaged } else { Nodes::Adopted }
            }
            NodeHome::ManagementCluster => Nodes::Lost,
        })
    }

    /// Returns the objects of Cluster API that the destination gets.
    pub(super) fn saved_machines(self) -> Decision<&'a [CapiObject]> {
        Ok(if self.nodes()? == Nodes::Adopted { self.archive.machines()? } else { &[] })
    }
}
