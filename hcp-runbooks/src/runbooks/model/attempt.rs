//! Plays one attempt of the engine.

use hcp_core::jiff::Timestamp;

use super::world::World;
use crate::runbooks::data::decision::{Decision, EngineRequest, ReadState, Views};
use crate::runbooks::data::effect::Effect;

/// The reason why a process has not reached the end.
#[derive(Debug)]
pub(crate) enum Exit {
    Killed,
    Stopped(EngineRequest),
}

/// `hook` is called before each effect. It returns `true` to kill the process.
pub(crate) fn attempt<T>(
    world: &mut World,
    run: &str,
    decide: impl Fn(&Views, Timestamp) -> Decision<T>,
    hook: &mut dyn FnMut(&mut World, &Effect) -> bool,
) -> Result<T, Exit> {
    world.views.applied.iter_mut().for_each(Vec::clear);
    loop {
        let (side, effects) = match world.show(&decide) {
            Ok(done) => return Ok(done),
            Err(EngineRequest::Act(side, effects)) => (side, effects),
            Err(EngineRequest::Read(side, part)) => {
                world.answer(side, part);
                continue;
            }
            Err(next) => return Err(Exit::Stopped(next)),
        };
        for effect in effects {
            if hook(world, &effect) {
                if let Some(part) = world.cut_short(&effect) {
                    world.apply(side, &part, run);
                }
                return Err(Exit::Killed);
            }
            let outcome = world.apply(side, &effect, run);
            let has_succeeded = matches!(outcome, ReadState::Known(_));
            world.views.applied[side.index()].push((effect, outcome));
            if !has_succeeded {
                break;
            }
        }
    }
}
