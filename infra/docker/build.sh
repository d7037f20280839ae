#!/usr/bin/env bash
# Builds the image of a node, and with a second name that of a front door. `./kv pack --image` runs it from the root of the repository.
set -euo pipefail

fail() { echo "kv: $*" >&2; exit 1; }

# Docker's client is often installed without its engine.
for engine in ${ENGINE:-docker podman} ""; do
  [ -n "$engine" ] || fail "no container engine answers to 'info'. Start ${ENGINE:-docker, or install podman}."
  ! "$engine" info >/dev/null 2>&1 || break
done

[[ "${PLATFORM:-linux/amd64}" =~ ^linux/(amd64|arm64)(,linux/(amd64|arm64))?$ ]] \
  || fail "PLATFORM is '$PLATFORM'. It must be linux/amd64, linux/arm64, or both with a comma between them."

if [ -z "${REGISTRY:-}" ]; then
  # The SDK knows where the .NET images are, for its own container builds.
  base=$(dotnet msbuild Silo/Silo.csproj -target:ComputeContainerBaseImage -getProperty:ContainerBaseImage) || base=""
  [[ "$base" = */dotnet/* ]] || fail "the SDK names no base image. Set REGISTRY to the registry of the .NET images."
  REGISTRY=${base%%/dotnet/*}
fi

# Podman's own format has no HEALTHCHECK.
export BUILDAH_FORMAT=docker

build() {
  local name=(--tag "$2")
  if [[ "${PLATFORM:-}" = *,* && "${engine##*/}" = podman ]]; then
    # Podman gives a tag to one image, and would add to a list that is there.
    name=(--manifest "$2")
    ! "$engine" manifest exists "$2" 2>/dev/null || "$engine" manifest rm "$2" >/dev/null
  fi
  "$engine" build --file "infra/docker/$1.Dockerfile" "${name[@]}" ${PLATFORM:+--platform "$PLATFORM"} \
    --build-arg "REGISTRY=${REGISTRY%/}/" --build-arg "KV_VERSION=${KV_VERSION:-}" .
}

build Silo "$1"
[ $# -eq 1 ] || build ClientApi "$2"
