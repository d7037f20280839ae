# Builds, tests and publishes the release of a tag such as v0.3.0 or v0.3.0-rc.1; see docs/internals/contributing.md.
name: release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+", "v[0-9]+.[0-9]+.[0-9]+-*"]

permissions: {}

concurrency: release-${{ github.ref }}

defaults:
  run:
    shell: bash

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    permissions:
      contents: read
    # The tests install Debian's packages, run Node.js clients, and make network and mount namespaces.
    container:
      image: node:22-bookworm
      options: --init --privileged --shm-size 2g
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade test builds an earlier release.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      # ./kv installs Kubernetes and Helm with it.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Take the version from the tag
        run: echo "KV_VERSION=${GITHUB_REF_NAME#v}" >>"$GITHUB_ENV"
      - name: Let the container's user read the history
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Test
        run: |
          .ci/run
          ./kv test long
      - name: Pack
        run: |
          KV_PRECOMPILE="linux-x64 osx-arm64 win-x64" ./kv pack
          ./kv pack --archive all
          mkdir artifacts/upload
          cp artifacts/archives/* artifacts/packages/*.nupkg artifacts/upload
          cd artifacts/upload
          sha256sum -- *.nupkg >>SHA256SUMS
      - name: Test the archives
        run: KV_TEST_ARCHIVES="$PWD/artifacts/upload" ./kv test FullyQualifiedName~ArchiveTests
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: artifacts/upload
          if-no-files-found: error
          compression-level: 0
          retention-days: 7

  # The story that otherwise runs with a stand-in for the kubelet. The runner has Docker, kind and kubectl.
  kind:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: ./kv pack --image orleanskv/silo:test
      - run: .github/kind.sh "$RUNNER_TEMP/kubeconfig"
      - run: KV_TEST_KIND="$RUNNER_TEMP/kubeconfig" ./kv test FullyQualifiedName~Kubernetes.StoryTests

  archives:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: windows-2025, platform: win-x64 }
          - { runner: macos-15, platform: osx-arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - name: Unpack, start, put, get and stop
        env:
          PLATFORM: ${{ matrix.platform }}
        run: |
          if [ "$RUNNER_OS" = Windows ]; then unzip -q ./*-"$PLATFORM".zip; else tar -xzf ./*-"$PLATFORM".tar.gz; fi
          cd orleanskv-*-"$PLATFORM"
          ./kv up --nodes 3 &
          ./kv status --wait-healthy --timeout 120
          ./kv put smoke key value
          [ "$(./kv get smoke key --raw)" = value ]
          kill $!
          # On Windows, bash can only kill a program, so its exit code says nothing.
          [ "$RUNNER_OS" = Windows ] || wait $!

  # Only this job may write, and it runs no code of the repository or its dependencies.
  publish:
    needs: [build, kind, archives]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
        run: |
          sha256sum --check SHA256SUMS
          gh release create "$GITHUB_REF_NAME" ./* --verify-tag --generate-notes --prerelease="$PRERELEASE" \
            --title "OrleansKv ${GITHUB_REF_NAME#v}"
