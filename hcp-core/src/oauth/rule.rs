//! The rules for an OAuth configuration.

use super::references::ObjectKind;

crate::rules! {
    /// Problems of an OAuth configuration.
    ///
    /// If the OAuth server cannot use one of the providers, it does not start at all.
    ///
    /// Sources: `OpenShift`'s admission plugin `config.openshift.io/ValidateOAuth` (which never sees a `HostedCluster`), openshift/oauth-server, and
    /// `HyperShift`'s conversion of identity providers.
    pub enum OAuthRule {
        /// `oauth` is set, but has no provider. `HyperShift` removes the user `kubeadmin` nevertheless.
        NoProviders = "no-providers",
            "nobody can log in: there is no provider, and HyperShift removes kubeadmin because oauth is set",
            "add a provider, or remove oauth to keep kubeadmin";
        /// A required field is absent or empty.
        Required = "required", "the field is required", "set it";
        /// The API server drops a field because it does not exist.
        UnknownField {
            /// A hint about the right field.
            hint: String,
        } = "unknown-field",
            "the field does not exist, so the API server drops it{hint}",
            "correct the name or the indentation, or remove the field";
        /// The value is a placeholder of the documentation.
        Placeholder {
            /// The value.
            text: String,
        } = "placeholder",
            "\"{text}\" is a placeholder of the documentation", "replace it with the real value";

        /// The name cannot be part of a URL.
        NameNotASegment {
            /// The name.
            name: String,
            /// The problem.
            problem: &'static str,
        } = "name-not-a-segment",
            "the name \"{name}\" {problem}, which OpenShift refuses",
            "use letters, digits and dashes";
        /// Two providers have the same name.
        NameTaken {
            /// The name.
            name: String,
            /// The index of the first provider with this name.
            first: usize,
        } = "name-taken",
            "identityProviders[{first}] also has the name \"{name}\"", "use another name";
        /// The OAuth server does not escape the name in the redirect URL.
        NameNeedsEscaping {
            /// The name.
            name: String,
        } = "name-needs-escaping",
            "the OAuth server does not escape the name \"{name}\" in the redirect URL, and most providers refuse such a URL",
            "use letters, digits and dashes";

        /// The type is missing.
        TypeMissing {
            /// A hint about the right type.
            hint: String,
        } = "type-missing", "the type is missing{hint}", "set the type";
        /// The type does not exist. `HyperShift` drops the provider.
        TypeUnknown {
            /// The type.
            kind: String,
            /// A hint about the right type.
            hint: String,
        } = "type-unknown",
            "the type \"{kind}\" does not exist, so HyperShift drops the provider{hint}",
            "use one of BasicAuth, GitHub, GitLab, Google, HTPasswd, Keystone, LDAP, OpenID, RequestHeader";
        /// The settings for the type are missing. `HyperShift` drops the provider.
        MemberMissing {
            /// The type.
            kind: String,
        } = "member-missing",
            "the settings for the type {kind} are missing, so HyperShift drops the provider",
            "add the settings, or correct their indentation";
        /// The provider has settings for another type. `HyperShift` can copy the wrong Secrets.
        MemberOfAnotherType {
            /// The type.
            kind: String,
        } = "member-of-another-type",
            "the type is {kind}, but these settings are for another type, so HyperShift may give \
             the OAuth server the wrong Secrets",
            "remove these settings, or move them to a separate provider";
        /// The mapping method does not exist. The OAuth server does not start.
        MappingUnknown {
            /// The method.
            method: String,
            /// A hint about version 3.
            hint: &'static str,
        } = "mapping-unknown",
            "the mapping method \"{method}\" does not exist, so the OAuth server does not start{hint}",
            "set mappingMethod to claim, lookup or add";
        /// Somebody must create users and identities.
        LookupNeedsIdentities = "lookup-needs-identities",
            "with the method lookup, a user can only log in after you create a User, an Identity and a UserIdentityMapping",
            "create these objects, or use the mapping method claim";

        /// The URL is not valid.
        UrlUnparsable {
            /// The reason.
            why: &'static str,
        } = "url-unparsable", "the URL is not valid: {why}", "write it as https://host/path";
        /// The URL does not use https.
        UrlScheme {
            /// The scheme, or an empty text.
            found: String,
        } = "url-scheme",
            "the URL has the scheme \"{found}\", but https is required",
            "write it as https://host/path";
        /// The URL has no host.
        UrlHost = "url-host", "the URL has no host", "write it as https://host/path";
        /// The URL contains a user name or a password.
        UrlUserInfo = "url-user-info",
            "the URL contains a user name or a password, which everybody who can read the object sees",
            "remove the credentials from the URL, and change the password";
        /// Users are sent to a server without TLS.
        UrlInsecure = "url-insecure",
            "the URL has the scheme http, so others can read what users send", "use https";
        /// The issuer has a query.
        IssuerQuery = "issuer-query",
            "an issuer cannot have a query", "remove the part that begins with \"?\"";
        /// The issuer has a fragment.
        IssuerFragment = "issuer-fragment",
            "an issuer cannot have a fragment", "remove the part that begins with \"#\"";
        /// The issuer ends with a slash.
        IssuerSlash = "issuer-slash",
            "an issuer cannot end with \"/\"",
            "remove the slash; the issuer must equal the \"iss\" claim in the provider's tokens";

        /// The name of the Secret or `ConfigMap` is not valid.
        ReferenceName {
            /// The kind of the object.
            kind: ObjectKind,
            /// The name.
            name: String,
        } = "reference-name",
            "\"{name}\" is not a valid name for a {kind}",
            "use the letters a-z, digits, dashes and dots";
        /// The Secret or `ConfigMap` does not exist. The OAuth server does not start.
        ReferenceMissing {
            /// The kind of the object.
            kind: ObjectKind,
            /// The name.
            name: String,
        } = "reference-missing",
            "the {kind} \"{name}\" does not exist, so the OAuth server does not start",
            "create it in the namespace of the HostedCluster";
        /// The Secret or `ConfigMap` does not have the required key. The OAuth server does not start.
        ReferenceKeyMissing {
            /// The kind of the object.
            kind: ObjectKind,
            /// The name.
            name: String,
            /// The key.
            key: &'static str,
        } = "reference-key-missing",
            "the {kind} \"{name}\" has no key {key}, so the OAuth server does not start",
            "store the data under the key {key}";
        /// A controller creates the Secret, or the input leaves out all Secrets.
        ReferenceUnchecked {
            /// The name.
            name: String,
            /// The key.
            key: &'static str,
        } = "reference-unchecked",
            "the Secret \"{name}\" is not checked, because the input does not have its keys",
            "make sure that it has the key {key}";

        /// A certificate has no key, or a key has no certificate.
        TlsPair {
            /// The missing field.
            missing: &'static str,
        } = "tls-pair",
            "a client certificate needs both a certificate and a key, but {missing} is not set",
            "set both or none";
        /// `HyperShift` uses one name for two volumes, and Kubernetes refuses the Deployment of the OAuth server.
        TlsVolumeClash = "tls-volume-clash",
            "HyperShift uses the same volume name for certificate and key of a BasicAuth provider, so Kubernetes refuses the Deployment of the OAuth server",
            "remove tlsClientCert and tlsClientKey; this check knows no version of HyperShift in \
             which they work, and always refuses them";

        /// Both organizations and teams are set.
        OrganizationsAndTeams = "organizations-and-teams",
            "organizations and teams cannot both be set", "remove one of the lists";
        /// Everybody with an account can log in.
        OpenToAll {
            /// The service with the accounts.
            service: &'static str,
            /// The fields that restrict the login.
            restriction: &'static str,
        } = "open-to-all",
            "anybody with a {service} account could log in, and OpenShift refuses such a provider \
             unless mappingMethod is lookup",
            "set {restriction}";
        /// The name of the organization is not valid.
        Organization {
            /// The text.
            text: String,
        } = "organization",
            "\"{text}\" is not the name of an organization", "write the organization without \"/\"";
        /// The name of the team is not valid.
        Team {
            /// The text.
            text: String,
        } = "team", "\"{text}\" is not the name of a team", "write it as organization/team";
        /// The host name is that of the public GitHub.
        HostnameOfGitHub = "hostname-of-github",
            "hostname is only for GitHub Enterprise, not for the public GitHub",
            "remove hostname; github.com is the default";
        /// The host name is not valid.
        Hostname {
            /// The text.
            text: String,
        } = "hostname",
            "\"{text}\" is neither a DNS name in lower case nor an IP address",
            "write the host without scheme, port and path";
        /// A certificate authority is set without a host name.
        CaWithoutHostname = "ca-without-hostname",
            "a CA is only for GitHub Enterprise, but hostname is not set",
            "set hostname, or remove ca";
        /// The domain is not valid, so nobody can log in.
        HostedDomain {
            /// The text.
            text: String,
        } = "hosted-domain",
            "\"{text}\" is not a domain, so nobody can log in",
            "write only the domain, as in example.com";

        /// The scope contains a forbidden character.
        Scope {
            /// The scope.
            scope: String,
        } = "scope",
            "\"{scope}\" is not a valid scope (RFC 6749)",
            "write each scope as an element of its own, without spaces, quotes and backslashes";
        /// The OAuth server sets this parameter itself.
        ReservedParameter {
            /// The name.
            name: String,
        } = "reserved-parameter",
            "the OAuth server sets the parameter {name} itself",
            "remove the parameter from extraAuthorizeParameters; to ask for more scopes, use \
             extraScopes";
        /// The name of a claim, an attribute or a header is empty.
        NameEmpty = "name-empty", "the name is empty", "remove it";
        /// A value is used instead of the name of a claim.
        ClaimIsValue {
            /// The text.
            text: String,
        } = "claim-is-value",
            "\"{text}\" looks like a value, not like the name of a claim",
            "write the name of the claim, such as \"email\"";

        /// Both URLs of the proxy are missing.
        NoRedirect = "no-redirect",
            "neither loginURL nor challengeURL is set, so the provider is never used",
            "set loginURL, challengeURL, or both";
        /// The URL has no placeholder for the original request.
        NoToken {
            /// A hint about a placeholder in the wrong place.
            hint: &'static str,
        } = "no-token",
            "the query has neither ${{url}} nor ${{query}}, so the proxy does not get the original request{hint}",
            "add ?then=${{url}} or ?${{query}}";
        /// The path of the login URL is wrong.
        LoginPath = "login-path",
            "the path does not end with /authorize, so users cannot approve grants",
            "use a path that ends with /authorize";
        /// The name of the header is not valid.
        Header {
            /// The text.
            text: String,
        } = "header",
            "\"{text}\" is not a valid name for a header",
            "write only the name, as in X-Remote-User";
        /// Each certificate of the authority can impersonate every user.
        AnyClientCertificate = "any-client-certificate",
            "without clientCommonNames, each certificate of the CA can impersonate every user",
            "list the common name of the proxy, or use a separate CA for it";

        /// The URL of the directory is not valid.
        LdapUrl {
            /// The reason.
            why: String,
        } = "ldap-url", "{why}", "write it as ldap://host:port/basedn?attribute?scope?filter";
        /// The URL asks for TLS, but `insecure` is set.
        LdapsInsecure = "ldaps-insecure",
            "insecure is set, but a URL with ldaps always uses TLS",
            "set insecure to false, or begin the URL with ldap:// to connect without TLS";
        /// A certificate authority is set, but not used.
        CaWithInsecure = "ca-with-insecure",
            "the CA is not used because insecure is set", "set insecure to false, or remove ca";
        /// Passwords are sent without TLS.
        LdapInsecure = "ldap-insecure",
            "the passwords of users are sent without TLS", "set insecure to false to use StartTLS";
        /// One of `bindDN` and `bindPassword` is missing.
        BindHalf {
            /// The missing field.
            missing: &'static str,
        } = "bind-half",
            "bindDN and bindPassword must be set together, but {missing} is not set",
            "set both, or none for an anonymous search";
        /// The URL has no host.
        LdapNoHost = "ldap-no-host",
            "the URL has no host, so the OAuth server connects to its own pod",
            "add the host of the directory";
        /// The URL has an IPv6 address without a port. `OpenShift` adds the port in a wrong way.
        LdapIpv6Port = "ldap-ipv6-port",
            "the IPv6 address has no port, and OpenShift adds the default port wrongly: for \
             example, [::1] becomes [[::1]]:389, which is not valid",
            "add the port to the URL";
        /// The URL has no base DN.
        LdapNoBase = "ldap-no-base",
            "the URL has no base DN, and most directories refuse a search from the root",
            "add the DN of the users' parent entry";
        /// The URL has several attributes.
        LdapAttributes {
            /// The first attribute.
            used: String,
        } = "ldap-attributes",
            "the URL lists several attributes, but OpenShift looks users up only by the first \
             one, {used}", "remove the other attributes";

        /// Several providers redirect challenges.
        ManyRedirectors {
            /// The names of the providers.
            names: String,
        } = "many-redirectors",
            "only one provider can have a challengeURL, but several have one: {names}",
            "keep challengeURL in only one provider";
        /// Some providers redirect challenges, and others answer them.
        MixedChallenges {
            /// The names of the providers that redirect.
            redirecting: String,
            /// The names of the providers that answer.
            answering: String,
        } = "mixed-challenges",
            "{redirecting} redirects authentication challenges (logins from the command line) to \
             its challengeURL, so {answering} can never answer them",
            "remove challengeURL, or remove the providers that cannot answer";

        /// The duration is not valid.
        Duration {
            /// The text.
            text: String,
        } = "duration", "\"{text}\" is not a valid duration", "write it as in 10m or 2h45m";
        /// The inactivity timeout is too short.
        InactivityTooShort {
            /// The text.
            text: String,
        } = "inactivity-too-short", "{text} is shorter than 300 seconds", "use 5m or more";
        /// The inactivity timeout has no effect.
        InactivityTooLong {
            /// The text.
            text: String,
            /// The lifetime of a token in seconds.
            age: i32,
        } = "inactivity-too-long",
            "an inactivity timeout of {text} has no effect, because tokens expire after {age} seconds",
            "use a shorter timeout";
        /// The lifetime of tokens is negative. `HyperShift` uses one day.
        NegativeAge {
            /// The lifetime in seconds.
            seconds: i32,
        } = "negative-age",
            "{seconds} seconds is not a valid lifetime; HyperShift uses 86400 instead",
            "use 0 for the default of one day, or a positive number";
        /// The field has no effect.
        NoEffect = "no-effect",
            "the field has no effect any more", "use accessTokenInactivityTimeout";
    }
}
