# A hosted cluster with common mistakes, and the objects of its namespace.
apiVersion: hypershift.openshift.io/v1beta1
kind: HostedCluster
metadata:
  name: prod
  namespace: clusters
spec:
  configuration:
    oauth:
      identityProviders:
      - name: IAM
        type: oidc
        mappingMethod: lookup
        openID:
          clientID: <client_id>
          clientSecret: {name: iam-client}
          issuer: https://example.com/identity/
          claims: {email: [email], preferredUsername: [preferred_username]}
      - name: corp/ldap
        type: LDAP
        ldap:
          url: ldaps://ldap.example.com/dc=example,dc=com?uid?sub?(objectClass=person
          bindDN: cn=reader,dc=example,dc=com
          attributes: {id: [dn], preferredUsername: [uid]}
      - name: users
        type: HTPasswd
        mappingMethod: generate
        htpasswd: {fileData: {name: users}}
      - name: git hub
        type: GitHub
        github: {clientID: "4711", clientSecret: {name: github}, hostname: github.com}
      tokenConfig:
        accessTokenInactivityTimeout: 60s
status:
  oauthCallbackURLTemplate: https://oauth-clusters-prod.apps.example.com:443/oauth2callback/[identity-provider-name]
---
apiVersion: v1
kind: Secret
metadata: {name: users, namespace: clusters}
data: {users.htpasswd: ""}
---
apiVersion: v1
kind: Secret
metadata: {name: iam-client, namespace: clusters}
data: {clientSecret: ""}
