//! `hcpctl pool sriov`

use anyhow::Result;
use hcp::check::sriov_operator_config;
use hcp::core::platform::sriov_manifests;
use hcp::core::yaml;
use serde_json::json;

use crate::exit::Findings;
use crate::output::Output;

#[derive(clap::Args)]
pub(crate) struct Sriov {
    /// The catalog source in openshift-marketplace that has the operator
    #[arg(long, default_value = "redhat-operators", value_name = "NAME", value_parser = catalog)]
    catalog: String,
    /// Print the operator's configuration instead; apply it after the installation
    #[arg(long, conflicts_with = "catalog")]
    operator_config: bool,
}

impl Sriov {
    pub(crate) fn run(self, output: Output) -> Result<Findings> {
        let objects = if self.operator_config {
            vec![sriov_operator_config()]
        } else {
            sriov_manifests(&self.catalog).into()
        };
        let documents = objects.iter().map(yaml::to_string).collect::<Result<Vec<_>, _>>()?;
        let list = json!({ "apiVersion": "v1", "kind": "List", "items": objects });
        output.document(documents.join("---\n"), &list)?;
        Ok(Findings::NONE)
    }
}

fn catalog(text: &str) -> Result<String, &'static str> {
    if text.is_empty() || text.contains(['/', ':']) {
        return Err("write the name of a CatalogSource, not an image or a path");
    }
    Ok(text.to_owned())
}
