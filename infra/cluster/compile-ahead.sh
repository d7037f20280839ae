#!/usr/bin/env bash
# Compiles a program ahead of time: otherwise a node that starts spends most of its time on compiling, which takes long where others keep the cores busy.
# Usage: compile-ahead.sh PROJECT. Prints the program to run. Ends with 1 where that cannot be, for want of the compiler's package for one; what was built then does as well.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
project=$1
directory=$PWD/artifacts/compiled/$project
platform=$(dotnet msbuild infra/release/Runtime.csproj -getProperty:NETCoreSdkPortableRuntimeIdentifier)
log=$(mktemp)
trap 'rm -f "$log"' EXIT
if ! timeout 600 dotnet publish "$project/$project.csproj" -c Release -p:KvPlatform="$platform" -p:UseAppHost=false \
  -o "$directory" --nologo -v quiet >"$log" 2>&1; then
  echo "kv: $project cannot be compiled ahead of time, so its processes start more slowly: $(grep -m 1 -E 'error|warning' "$log" || echo "dotnet publish failed.")" >&2
  exit 1
fi
echo "$directory/OrleansKv.$project.dll"
