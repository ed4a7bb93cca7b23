//! The rules of the checks of dashboards.

hcp_core::rules! {
    /// A reason why the console does not show the right dashboards.
    pub enum DashboardRule {
        /// The operator writes no dashboards.
        SwitchedOff = "dashboards-off",
            "the HyperShift operator writes no dashboards",
            "add --monitoring-dashboards to installFlagsToAdd of the ConfigMap local-cluster/hypershift-operator-install-flags, or to hypershift install";
        /// The ConfigMap has the flag, but the operator was not installed with it yet.
        Pending = "dashboards-pending",
            "the install flags ask for dashboards, but the operator does not have MONITORING_DASHBOARDS=1",
            "wait some minutes, then read the log of hypershift-addon-agent";
        /// A flag looks like `--monitoring-dashboards`, but is another one.
        FlagMisspelt {
            /// The flag.
            flag: String,
        } = "dashboards-flag-misspelt",
            "{flag} is not a flag of hypershift install", "write --monitoring-dashboards";
        /// The ConfigMap with the install flags has a key that nothing reads.
        FlagsKeyUnknown = "install-flags-key-unknown",
            "nothing reads this key", "use installFlagsToAdd or installFlagsToRemove";
        /// The ConfigMap with the template does not exist.
        NoTemplate = "dashboard-template-missing",
            "there is no template, so HyperShift writes no dashboards",
            "create this ConfigMap, with the JSON model of a Grafana dashboard under the key \
             template";
        /// The template is not the JSON of a dashboard.
        TemplateInvalid {
            /// A description of the problem.
            cause: String,
        } = "dashboard-template-invalid",
            "{cause}", "put the JSON model of a dashboard under the key template";
        /// A text looks like a placeholder, but HyperShift does not replace it.
        UnknownPlaceholder {
            /// The text.
            name: String,
        } = "dashboard-placeholder-unknown",
            "HyperShift does not replace {name}",
            "use __NAME__, __NAMESPACE__, __CONTROL_PLANE_NAMESPACE__ or __CLUSTER_ID__";
        /// All clusters get the same dashboard.
        NoPlaceholder = "dashboard-without-placeholder",
            "the template has no placeholder, so all clusters get the same dashboard",
            "put __NAME__ into the title, and __CLUSTER_ID__ into the queries";
        /// The dashboard has no panels.
        NoPanels = "dashboard-without-panels",
            "the template has no panels", "use the dashboard's JSON model with the key panels or \
                rows at the top level, not wrapped in another object";
        /// The console of OpenShift does not draw this type of panel.
        PanelsHidden {
            /// The type.
            kind: String,
            /// The number of such panels.
            count: usize,
        } = "dashboard-panels-hidden",
            "the OpenShift console does not draw panels of the type {kind}, and the template has \
             {count} of them",
            "use graph, singlestat, table or grafana-piechart-panel";
        /// A cluster has no dashboard, although the operator should write one.
        Missing {
            /// The name of the ConfigMap.
            name: String,
        } = "dashboard-missing",
            "there is no ConfigMap openshift-config-managed/{name}",
            "check that the cluster is not paused, and read its condition ReconciliationSucceeded";
        /// The dashboards of several clusters have one name.
        Collision {
            /// The clusters.
            clusters: String,
        } = "dashboard-collision",
            "{clusters} overwrite each other's dashboard", "create the dashboard of one of these \
                clusters yourself, in a ConfigMap with another name";
        /// The cluster of a dashboard is gone.
        Orphan = "dashboard-orphan",
            "the cluster of this dashboard does not exist",
            "delete the ConfigMap, or only its key hostedcluster-dashboard.json if it has others";
    }
}
