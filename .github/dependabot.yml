# The Go modules are left out: they pin the versions that tests and benchmarks compare with.
version: 2
updates:
  - package-ecosystem: cargo
    directories: ["/", "/testing/fuzz"]
    schedule:
      interval: weekly
    # Types of kube and other crates are in our signatures, so a person raises the manifests.
    versioning-strategy: lockfile-only
    groups:
      crates:
        patterns: ["*"]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
