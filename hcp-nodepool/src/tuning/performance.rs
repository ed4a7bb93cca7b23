//! The fields of a `PerformanceProfile`. HyperShift reads it strictly, and stops the whole pool at a mistake.
//!
//! Sources: HyperShift, `validateTuningConfigManifest`; Node Tuning Operator, `performanceprofile_types.go`.

use hcp_core::JsonPath;

use crate::config::{ConfigError, Document, Mistake, PERFORMANCE_PROFILE};

/// Fails if a profile has an unknown field or a wrong type, or lacks its CPUs.
pub(super) fn check(tuning: &[Document]) -> Result<(), ConfigError> {
    for profile in tuning.iter().filter(|document| document.kind().1 == "PerformanceProfile") {
        let missing = || {
            let field = ["reserved", "isolated"]
                .into_iter()
                .find(|field| profile.value["spec"]["cpu"][field].is_null())?;
            Some((JsonPath::fields("spec.cpu").field(field), Mistake::Missing))
        };
        let first = PERFORMANCE_PROFILE.mistakes(&profile.value).into_iter().next();
        if let Some((path, mistake)) = first.or_else(missing) {
            let problem = match mistake {
                Mistake::Type { expected } => format!("has the wrong type; write {expected}"),
                Mistake::Spelling { name } => format!("is an unknown field; write {name}"),
                Mistake::Misplaced { belongs } => {
                    format!("is an unknown field; move it to {belongs}")
                }
                Mistake::Unknown => "is an unknown field; remove it".to_owned(),
                Mistake::Missing => "is missing; add it".to_owned(),
            };
            return Err(profile.error_at(
                &path,
                format!("HyperShift refuses the profile, so nothing rolls: {path} {problem}"),
            ));
        }
    }
    Ok(())
}
