# The begin of each cluster. The file of a platform continues it. All keys are made up.
apiVersion: v1
kind: Secret
metadata: { name: prod-pull, namespace: clusters }
stringData: { .dockerconfigjson: '{"auths": {"registry.lab.test": {"auth": "bWFkZTp1cC1mb3ItdGVzdHM="}}}' }
---
apiVersion: v1
kind: Secret
metadata: { name: prod-etcd-key, namespace: clusters }
stringData: { key: made-up-key-of-thirty-two-bytes! }
---
apiVersion: hypershift.openshift.io/v1beta1
kind: HostedCluster
metadata:
  name: prod
  namespace: clusters
  annotations:
    # Without OpenShift's security context constraints, no pod would be admitted.
    hypershift.openshift.io/pod-security-admission-label-override: baseline
    # Without these, the operator would ask a public registry.
    hypershift.openshift.io/certified-operators-catalog-image: &catalog registry.lab.test/catalog/index@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
    hypershift.openshift.io/community-operators-catalog-image: *catalog
    hypershift.openshift.io/redhat-marketplace-catalog-image: *catalog
    hypershift.openshift.io/redhat-operators-catalog-image: *catalog
