directory: /var/lib/hcp
store:
  url: s3://backups
  recipients_file: /keys/recipients
  identity_file: /keys/identity
  require_encryption: true
inside: {check: false, interval: 20m}
standby:
  schedule: every 6h
  except: [clusters/old]
  max_data_loss: 2h
repairs:
  - selector: {}
    advance_within: 9m
backups:
  - selector: {}
    whole: true
    whole_after_changes: 15m
    continuous: 36h
    continuous_period: 7s
