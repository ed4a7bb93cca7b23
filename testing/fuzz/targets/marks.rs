#![no_main]

#[path = "../checks/marks.rs"]
mod check;

use hcp_metrics::{LabelCompat, exposition, relabel};

libfuzzer_sys::fuzz_target!(|data: &[u8]| check::check(data));
