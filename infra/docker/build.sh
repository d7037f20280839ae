#!/usr/bin/env bash
# Builds the image of a node, and with a second name that of a front door. `./kv pack --image` runs it from the root of the repository.
set -euo pipefail

engine=$(command -v docker || command -v podman) || { echo "kv: neither docker nor podman is on PATH." >&2; exit 1; }

if [ -z "${REGISTRY:-}" ]; then
  # The SDK knows where the .NET images are, for its own container builds.
  base=$(dotnet msbuild Silo/Silo.csproj -target:ComputeContainerBaseImage -getProperty:ContainerBaseImage) || base=""
  [[ "$base" = */dotnet/* ]] || { echo "kv: the SDK names no base image. Set REGISTRY to the registry of the .NET images." >&2; exit 1; }
  REGISTRY=${base%%/dotnet/*}
fi

# Podman's own format has no HEALTHCHECK.
export BUILDAH_FORMAT=docker

build() {
  "$engine" build --file "infra/docker/$1.Dockerfile" --tag "$2" \
    --build-arg "REGISTRY=${REGISTRY%/}/" --build-arg "KV_VERSION=${KV_VERSION:-}" .
}

build Silo "$1"
[ $# -eq 1 ] || build ClientApi "$2"
