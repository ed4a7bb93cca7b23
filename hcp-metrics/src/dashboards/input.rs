//! Reads a template from a file.

use hcp_core::input::{Input, InputError, InputRule};

use super::{Template, TemplateSource};

impl Template {
    /// Reads the JSON model of a dashboard, or the ConfigMap that has it under the key `template`.
    ///
    /// # Errors
    ///
    /// Returns an error if the input is not one such document.
    pub fn from_input(input: &Input) -> Result<Self, InputError> {
        let document = input.single()?;
        let invalid = |cause: String| document.error(InputRule::Value { cause });
        let mut objects = document.objects().into_iter().flatten();
        let Some(map) = objects.find(|object| object.kind() == "ConfigMap") else {
            let model = document.to_json()?;
            if !model.is_object() {
                return Err(invalid(
                    "this is neither the JSON model of a dashboard, which is a \
                    JSON object, nor a ConfigMap with such a model under the key template"
                        .to_owned(),
                ));
            }
            return Ok(Self::of_model(&model));
        };
        let source =
            map.text_at("data.template").map_or(TemplateSource::NoKey, TemplateSource::Text);
        source.read().map_err(|error| invalid(error.to_string()))
    }
}
