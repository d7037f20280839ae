#!/usr/bin/env bash
# Runs Podman in namespaces and a cgroup of its own, until this script's input ends. Then nothing of it is left but DIRECTORY.
# Usage: engine.sh DIRECTORY. It prints the process whose network, mount, process and cgroup namespaces commands must enter.
set -euo pipefail
directory=$1 name=$(basename "$1")

if [ "${2:-}" = inside ]; then
  ip link set lo up
  for folder in /run /dev/shm; do mount -t tmpfs tmpfs "$folder"; done
  for folder in /var/lib/containers /etc/containers/networks; do
    mkdir -p "$folder" "$directory$folder"
    mount --bind "$directory$folder" "$folder"
  done
  while read -r root own; do mount --bind "$own" "$root"; done <"$directory/cgroups"
  podman system service --time 0 "unix://$directory/podman.sock" </dev/null >"$directory/service.log" 2>&1 &
  echo ready
  # As the first process of its namespace, this shell collects ended processes, and takes all others with it.
  read -r _ || true
  exit
fi

# The mount point of each cgroup hierarchy, and a new group below the one that this process is in.
while IFS=: read -r _ controllers path; do
  kind=(--types cgroup2)
  [ -z "$controllers" ] || kind=(--types cgroup --options "$controllers")
  if root=$(findmnt --noheadings --first-only --output TARGET "${kind[@]}"); then echo "$root $root${path%/}/$name"; fi
done </proc/self/cgroup >"$directory/cgroups"

remove_cgroups() {
  while read -r _ own; do [ ! -d "$own" ] || find "$own" -depth -type d -exec rmdir {} +; done <"$directory/cgroups"
}
trap remove_cgroups EXIT

while read -r _ own; do
  mkdir "$own"
  # In version 1, a new group has no processors and no memory.
  [ ! -f "$own/cpuset.sched_load_balance" ] || for list in cpus mems; do cat "$own/../cpuset.$list" >"$own/cpuset.$list"; done
done <"$directory/cgroups"

(
  while read -r _ own; do echo "$BASHPID" >"$own/cgroup.procs"; done <"$directory/cgroups"
  echo "$BASHPID"
  exec unshare --net --mount --cgroup --pid --fork --mount-proc --kill-child "$0" "$directory" inside
)
