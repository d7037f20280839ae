#!/usr/bin/env bash
# Builds the programs of an earlier release from the repository's history, unless that was done before: upgrades begin with them.
# Usage: build-release.sh COMMIT. Prints the directory that has the outputs of its projects.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
sources=$PWD/artifacts/released/$1
if [ ! -f "$sources/is-built" ]; then
  git cat-file -e "$1^{commit}" 2>/dev/null || { echo "kv: the history has no commit $1. In a shallow clone, 'git fetch --unshallow' gets it." >&2; exit 1; }
  mkdir -p "$sources"
  git archive "$1" | tar -x -C "$sources"
  # Earlier releases insist on .NET 10.
  cp global.json "$sources"
  export RollForward=Major RunAnalyzers=false
  for project in Client.Api Silo; do
    # Into a file: the compiler's server outlives the build, and would hold the caller's pipes open.
    (cd "$sources" && timeout 600 dotnet build "$project" -c Release --nologo -v quiet) </dev/null >"$sources/build.log" 2>&1 \
      || { echo "kv: the build of $1 ended with $? (124 is a time-out)." >&2; cat "$sources/build.log" >&2; exit 1; }
  done
  touch "$sources/is-built"
fi
echo "$sources/artifacts/bin"
