apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: hcp-leases}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [coordination.k8s.io], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [leases]}
  matchConditions:
    # Kustomize cannot put a namespace into an expression. So both policies apply to the account
    # hcp of any namespace, if that account may watch all hosted clusters.
    - name: is-hcp
      expression: >-
        request.userInfo.username.matches("^system:serviceaccount:[^:]+:hcp$") &&
        authorizer.group("hypershift.openshift.io").resource("hostedclusters").check("watch").allowed()
  validations:
    - expression: request.name == "hcp-etcd" || request.name.startsWith("hcp-nodepool-")
      message: hcp may only write its own Leases
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: hcp-leases}
spec: {policyName: hcp-leases, validationActions: [Deny]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: hcp-volumes}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [persistentvolumes]}
  matchConditions:
    - name: is-hcp
      expression: >-
        request.userInfo.username.matches("^system:serviceaccount:[^:]+:hcp$") &&
        authorizer.group("hypershift.openshift.io").resource("hostedclusters").check("watch").allowed()
  variables:
    - name: pairs
      expression: '[[dyn(object), dyn(oldObject)], [dyn(oldObject), dyn(object)]]'
  validations:
    - expression: has(oldObject.spec.claimRef) && oldObject.spec.claimRef.name.matches("^data-etcd-[0-9]+$")
      message: hcp may only change the volumes of etcd
    - expression: >-
        variables.pairs.all(p, p[0].spec.all(field,
          field == "persistentVolumeReclaimPolicy" || (field in p[1].spec && p[0].spec[field] == p[1].spec[field])))
      message: hcp may only change the reclaim policy in the spec of a volume
    - expression: >-
        variables.pairs.all(p, ["labels", "annotations"].all(part, !(part in p[0].metadata) || p[0].metadata[part].all(key,
          key.startsWith("etcd.hcp/") ||
          (part in p[1].metadata && key in p[1].metadata[part] && p[0].metadata[part][key] == p[1].metadata[part][key]))))
      message: hcp may only change its own labels and annotations
    - expression: >-
        variables.pairs.all(p, ["finalizers", "ownerReferences"].all(part, !(part in p[0].metadata) ||
          (part in p[1].metadata && p[0].metadata[part] == p[1].metadata[part])))
      message: hcp may not change the finalizers or owners of a volume
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: hcp-volumes}
spec: {policyName: hcp-volumes, validationActions: [Deny]}
