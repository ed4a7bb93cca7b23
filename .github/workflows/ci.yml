# Each job calls a command that a person can run, too. See "Hosted workflow" in testing/hcp-testkit/RUNS.md.
name: CI

on:
  pull_request:
  push:
    branches: [main]
    tags: ["v*"]
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      # The tests unpack Debian's packages. A newer Rust can have new lints, so raise it by hand.
      image: rust:1.95-bookworm
      # The tests create namespaces and mounts, and wait until killed processes are gone.
      options: --privileged --init --shm-size 1g
    env:
      NIGHTLY: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: .ci/prepare
      - uses: actions/setup-go@v6
        with:
          # This module needs the newest Go.
          go-version-file: testing/hcp-testkit/prometheus/go.mod
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - if: env.NIGHTLY == 'false'
        run: .ci/run
        timeout-minutes: 90
      - if: env.NIGHTLY == 'true'
        run: |
          .ci/prepare chromium-driver strace
          cargo xtask test --all

  upkeep:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        command: [advisories, oldest-rust]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: rust:1-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .ci/prepare
      - run: .ci/${{ matrix.command }}

  dist:
    if: github.event_name == 'push' && github.ref_type == 'tag'
    needs: test
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15-intel, macos-15]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - if: runner.os == 'macOS'
        run: brew install protobuf
      - run: .ci/dist "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: target/dist

  sbom:
    if: github.event_name == 'push' && github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: |
          micromamba create --yes --prefix "$RUNNER_TEMP/tools" --channel conda-forge cargo-deny=0.19 syft=1
          PATH="$RUNNER_TEMP/tools/bin:$PATH" .ci/sbom "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: sbom
          path: target/dist

  release:
    needs: [dist, sbom]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          path: dist
          merge-multiple: true
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." dist/*
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
