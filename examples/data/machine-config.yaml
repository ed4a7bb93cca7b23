# A MachineConfig with the mistake of the product documentation: three fields are indented too far.
apiVersion: v1
kind: ConfigMap
metadata:
  name: chrony
  namespace: clusters
data:
  config: |
    apiVersion: machineconfiguration.openshift.io/v1
    kind: MachineConfig
    metadata:
      labels:
        machineconfiguration.openshift.io/role: worker
      name: 99-chrony
    spec:
      config:
        ignition:
          version: 3.2.0
        storage:
          files:
            - contents:
                source: data:,server%20ntp1.example.com%20iburst
                mode: 420
                overwrite: true
                path: /etc/chrony.conf
