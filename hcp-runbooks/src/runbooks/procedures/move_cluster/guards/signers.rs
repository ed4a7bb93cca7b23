//! The CAs and signing keys, which nobody can make again. An operator replaces a lost one without a
//! warning, and the API server then rejects the certificates and tokens of its clients.

use crate::runbooks::data::decision::{Decision, SideReader, if_answered, refuse};
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::procedures::move_cluster::context::DecisionContext;

/// Refuses if the side that stays has lost a key, and the other side has the last copy.
pub(crate) fn are_kept(context: DecisionContext<'_>) -> Decision {
    if context.state.is_undo() {
        context.source.signers()?;
        // The source does not wait for a dead destination.
        return if_answered(are_on_source(context)).map(drop);
    }
    if context.source_is_partial()? {
        return Ok(());
    }
    none_is_replaced(context, context.destination, context.source)?;
    none_is_missing(context, context.destination, context.source)
}

/// Does the same for the source, and needs the answer of the destination.
pub(crate) fn are_on_source(context: DecisionContext<'_>) -> Decision {
    can_be_copied(context)?;
    none_is_missing(context, context.source, context.destination)
}

/// Refuses if a copy from the source would overwrite the last copy of a key.
pub(crate) fn can_be_copied(context: DecisionContext<'_>) -> Decision {
    none_is_replaced(context, context.source, context.destination)
}

/// A key that a person has replaced on purpose has no other copy, and so passes.
fn none_is_replaced(
    context: DecisionContext<'_>,
    keeper: SideReader<'_>,
    other: SideReader<'_>,
) -> Decision {
    for (name, hash) in &context.state.copies.signers {
        let is_replaced = keeper.signers()?.get(name).is_some_and(|found| found != hash);
        if is_replaced && other.signers()?.get(name) == Some(hash) {
            return refuse(Refusal::SignerLost { side: keeper.side, name: name.clone() });
        }
    }
    Ok(())
}

fn none_is_missing(
    context: DecisionContext<'_>,
    keeper: SideReader<'_>,
    other: SideReader<'_>,
) -> Decision {
    for name in context.state.copies.signers.keys() {
        if !keeper.signers()?.contains_key(name) && other.signers()?.contains_key(name) {
            return refuse(Refusal::SignerLost { side: keeper.side, name: name.clone() });
        }
    }
    Ok(())
}
