//! The tables and scenarios that run whole procedures in the model. Imports any folder.

mod bad_days;
mod bare_metal;
mod forecasts;
mod move_refusals;
mod process;
mod recovery;
mod released;
mod remedies;
mod restore_refusals;
mod scenarios;
mod shared_rules;
mod sites;
