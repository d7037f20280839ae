#!/usr/bin/env bash
# Makes the archives of `./kv pack --archive`, and their checksums, in artifacts/archives. Needs GNU tar and coreutils, and zip for Windows.
# Usage: archive.sh PUBLISHED_TOOL PLATFORM...
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export LC_ALL=C TZ=UTC
tool=$PWD/$1 output=$PWD/artifacts/archives
shift
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
version=$(dotnet "$tool/kv.dll" --version)

fail() { echo "kv: $*" >&2; exit 1; }

# FOLDER PLATFORM
fill() {
  local unused=librocksdb-musl.so
  mkdir "$1"
  cp -R "$tool" "$1/lib"
  cp -R CHANGELOG.md docs infra/release/README.txt "$1"
  [[ "$2" != linux-* ]] || cp infra/systemd/orleanskv.service "$1"
  # RocksDB keeps its builds for glibc and musl in one folder.
  [[ "$2" != *-musl-* ]] || unused=librocksdb.so
  find "$1/lib/runtimes" -path '*/runtimes/*/native/*' \( ! -path "*/${2/-musl/}/native/*" -o -name "$unused" \) -delete
  find "$1/lib/runtimes" -type d -empty -delete
  # Into a file: MSBuild's processes may outlive the build, and would hold the caller's pipes open.
  dotnet msbuild infra/release/Runtime.csproj -restore -t:Precompile,AddRuntime,AddNotices -nologo -v:quiet -p:RuntimeIdentifier="$2" \
    -p:Program=kv -p:From="$tool" -p:To="$1/lib" -p:Archive="$1" >"$work/log" 2>&1 \
    || { cat "$work/log" >&2; fail "the tool could not be compiled for $2, or get its .NET runtime."; }
  mv "$1"/lib/{LICENSE,THIRD-PARTY-NOTICES.txt,licenses} "$1"
  # A service runs as another user than the one who unpacks.
  find "$1" -type f -exec chmod 644 {} +
  find "$1" \( -type d -o -name kv -o -name OrleansKv.Silo -o -name OrleansKv.Client.Api -o -name createdump \) -exec chmod 755 {} +
  find "$1" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
}

mkdir "$work/archives"
for platform in "$@"; do
  name=orleanskv-${version%%+*}-$platform
  fill "$work/$name" "$platform"
  case "$platform" in
    win-*) (cd "$work" && find "$name" | sort | zip -q -X "archives/$name.zip" -@) ;;
    *) tar -czf "$work/archives/$name.tar.gz" --sort=name --owner=0 --group=0 --numeric-owner -C "$work" "$name" ;;
  esac
  rm -r "${work:?}/$name"
done
(cd "$work/archives" && sha256sum orleanskv-* >SHA256SUMS)
rm -rf "$output"
mv "$work/archives" "$output"
ls artifacts/archives/*
