#!/usr/bin/env bash
# Makes the file systems of stand-ins for the base images, from Debian's packages and the installed .NET, unless they are there.
# Usage: base-images.sh DIRECTORY
set -euo pipefail
directory=$1 dotnet=$(dirname "$(readlink -f "$(command -v dotnet)")")
libraries=libc6,libgcc-s1,libstdc++6,libssl3,zlib1g

# NAME PACKAGES [PART OF .NET...]
make_root() {
  local root=$directory/$1 part
  [ ! -f "$root.tar" ] || return 0
  rm -rf "$root"
  mmdebstrap --quiet --variant=extract --include="$2" "$(. /etc/os-release && echo "$VERSION_CODENAME")" "$root"
  mkdir -p "$root"/{usr/share/dotnet,usr/bin,root}
  install -d -m 1777 "$root/tmp"
  printf 'root:x:0:0::/root:\napp:x:1654:1654::/home/app:\n' >"$root/etc/passwd"
  for part in "${@:3}"; do cp -a "$dotnet/$part" "$root/usr/share/dotnet"; done
  [ $# -eq 2 ] || ln -s /usr/share/dotnet/dotnet "$root/usr/bin/dotnet"
  # The build has no network. It finds all packages in the folder that the test mounts.
  [ "$1" != sdk ] || echo '<configuration><packageSources><clear /></packageSources></configuration>' >"$root/NuGet.Config"
  tar -cf "$root.part" -C "$root" .
  mv "$root.part" "$root.tar"
  rm -rf "$root"
}

mkdir -p "$directory"
make_root sdk "$libraries,dash,coreutils" dotnet host packs sdk sdk-manifests shared
# As the chiseled image, it has no shell.
make_root aspnet "$libraries" dotnet host shared
make_root haproxy haproxy,wget
