waves:
  - name: canary
    clusters: [clusters/stage]
    soak: 24h
  - name: rest
    selector: {}
    concurrency: 5
    windows:
      - { days: [Sat, Sun], start: "22:00", length: 6h }
