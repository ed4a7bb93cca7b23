//! The problems that an object can have when it is read.

use crate::JsonPath;

crate::rules! {
    /// Problems of objects that are read.
    pub enum ReadRule {
        /// The text is not valid JSON or YAML.
        Syntax {
            /// A description of the problem.
            cause: String,
        } = "syntax", "{cause}", "correct the syntax of the YAML or JSON";
        /// The value is not an object with `apiVersion` and `kind`.
        NotAnObject = "not-an-object",
            "apiVersion or kind is missing", "read the objects again, because the input may be truncated";
        /// The API server sent only a part of the list.
        Incomplete = "incomplete-list",
            "the list is incomplete: metadata.continue is set, so the API server has more objects",
            "save the whole list, for example with kubectl get -o yaml, and use that as the input";
        /// The same object was read before.
        Duplicate = "duplicate",
            "the input has this object more than once", "keep only the newest version";
        /// The group is `HyperShift`'s, but the kind or the version is not known.
        UnknownKind {
            /// The `apiVersion`.
            api_version: String,
            /// The `kind`.
            kind: String,
        } = "unknown-kind",
            "{kind} of {api_version} is not known",
            "use a HostedCluster, a NodePool or a HostedControlPlane of v1beta1 or v1alpha1";
        /// A field has a wrong value.
        Value {
            /// A description of the problem.
            cause: String,
            /// An instruction for the user.
            remedy: &'static str,
        } = "value", "{cause}", "{remedy}";
        /// Kubernetes does not know the field, and would drop it.
        UnknownField = "unknown-field",
            "Kubernetes does not know this field", "correct the name or the indentation";
        /// Two fields of a `v1alpha1` object contradict each other.
        AlphaConflict {
            /// The field that `v1beta1` also has.
            with: JsonPath,
        } = "v1alpha1-conflict", "the value differs from {with}", "keep only {with}";
        /// An embedded configuration object of a `v1alpha1` object is not known.
        AlphaItem {
            /// Its `apiVersion` and `kind`.
            item: String,
        } = "v1alpha1-item",
            "{item:?} is not a configuration object that v1beta1 knows",
            "remove this item, or correct it: apiVersion must be config.openshift.io/v1, and kind \
             one of APIServer, Authentication, FeatureGate, Image, Ingress, Network, OAuth, \
             Proxy, Scheduler";
        /// A `v1alpha1` field names a Secret with credentials, where `v1beta1` has the ARN of a role.
        AlphaCredentials {
            /// The field of `v1beta1`.
            successor: &'static str,
        } = "v1alpha1-credentials",
            "v1beta1 does not have this field", "set {successor} in a v1beta1 object";
        /// A node pool or its hosted cluster has a namespace, and the other one has none.
        NoNamespace = "no-namespace",
            "only one of the NodePool and its HostedCluster has a namespace", "give both the same metadata.namespace";
    }
}
