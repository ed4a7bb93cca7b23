//! One API server for the tests that only need a namespace.

use hcp_testkit::SharedKubeEnv;
use hcp_testkit::played::definitions;

pub(crate) static SERVER: SharedKubeEnv =
    SharedKubeEnv::new(|env| Box::pin(async { Ok(env.install_crds(&definitions()).await?) }));
