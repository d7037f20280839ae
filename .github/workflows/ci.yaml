# Runs what a change must pass; see docs/internals/contributing.md.
name: ci

on:
  push:
    # release.yaml tests the tags.
    branches: ["**"]
  pull_request:

permissions: {}

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.ref != 'refs/heads/main' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
    # The tests install Debian's packages, run Node.js clients, and make network and mount namespaces.
    container:
      image: node:22-bookworm
      options: --init --privileged --shm-size 2g
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade test builds the last release.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      # ./kv installs Kubernetes and Helm with it.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Let the container's user read the history
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Test
        run: .ci/run
