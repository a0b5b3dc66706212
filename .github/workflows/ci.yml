name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    # Later systems confine mbsync with AppArmor, even inside the container.
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      # .ci/install names the packages of Debian 12.
      image: buildpack-deps:bookworm
      # The tests create network namespaces, mount file systems, and keep their files in /dev/shm.
      options: --privileged --init --tmpfs /dev/shm:exec,size=10g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # TestUpgrade builds the last release
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: .github/.go-version
          check-latest: true
          cache: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
