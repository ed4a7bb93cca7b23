//! [`Filter`]: the query of a URL, such as `q=prod+etcd&severity=warning`.

use percent_encoding::percent_decode_str;

use crate::status::ClusterStatus;

pub(crate) struct Filter {
    /// Words that must all appear in the name, the summaries or the problems of a cluster.
    pub(super) text: String,
    /// The name of a severity, or empty for all.
    pub(super) severity: String,
}

impl Filter {
    pub(crate) fn parse(query: &str) -> Self {
        let value = |key| {
            let value =
                query.split('&').find_map(|pair| pair.strip_prefix(key)).unwrap_or_default();
            percent_decode_str(&value.replace('+', " ")).decode_utf8_lossy().to_lowercase()
        };
        Self { text: value("q="), severity: value("severity=") }
    }

    pub(crate) fn matches(&self, cluster: &ClusterStatus) -> bool {
        let summaries = cluster.summaries();
        let problems =
            cluster.problems.iter().flat_map(|problem| [problem.reason.name(), &problem.message]);
        let names = [&cluster.cluster, &cluster.control_plane_namespace];
        let texts = names.into_iter().chain(&summaries).map(String::as_str).chain(problems);
        ["", cluster.severity.name()].contains(&&*self.severity)
            && self
                .text
                .split_whitespace()
                .all(|word| texts.clone().any(|text| text.to_lowercase().contains(word)))
    }
}
