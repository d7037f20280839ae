#!/usr/bin/env bash
# Runs the tests that `./kv test` has built, several processes at once, and ends with one line for all.
# Usage: run.sh [quick|real|slow|FILTER]. KV_TEST_JOBS is the number of test processes that run clusters at the same time.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# Tests start hundreds of nodes and run none for long, so profiling code to compile it better does not pay.
export DOTNET_TieredPGO=0
# A process with a low priority may take long to start.
export VSTEST_CONNECTION_TIMEOUT=600

# A job is PROJECT, or PROJECT:FILTER for a part of it. Prints its log in one piece when it has ended.
run_job() {
  local project=${1%%:*} chosen=$KV_TEST_FILTER log
  [[ "$1" != *:* ]] || chosen="${chosen:+($chosen)&}(${1#*:})"
  log=$(mktemp "$KV_TEST_LOGS/$project.XXXXXX")
  # A crash of the test process counts as a failure, although no test reports one.
  dotnet test "artifacts/bin/$project.Tests/release/OrleansKv.${project#OrleansKv.}.Tests.dll" --nologo \
    ${chosen:+--filter "$chosen"} >"$log" 2>&1 || grep -q '^Failed! ' "$log" || echo "Failed! $1 was aborted. Failed: 1" >>"$log"
  sed -E '/^(VSTest version|Starting test execution|Test run for|A total of|No test matches|$)/d' "$log"
}
export -f run_job

# NICENESS COUNT JOBS: runs so many jobs at once, in the background. They get a process group of their own, since `dotnet test` does
# not pass a signal on to the tests.
start() {
  set -m
  printf '%s\0' "${@:3}" | nice -n "$1" xargs -0 -n 1 -P "$2" bash -c 'run_job "$0"' &
  set +m
}

# Filters for the tests that have one of these words in their full names, and for all others.
any_of() { local IFS='|'; echo "${*/#/FullyQualifiedName~}"; }
none_of() { local IFS='&'; echo "${*/#/FullyQualifiedName!~}"; }

# The two large projects are cut in parts, so that one part computes while another waits. Each process takes seconds to warm up,
# so there are few. The longest jobs come first.
repair=(.Handoff. .AntiEntropy. .Reaping. .Listing.) faults=(.Drill. .Up. .Page. Tour) storage=(.Storage.Log. .Versioning.)
clusters=(
  "Silo:$(any_of "${faults[@]}")"
  "Grains:$(any_of "${repair[@]}")"
  "Grains:$(none_of "${repair[@]}" "${storage[@]}")"
  "Silo:$(none_of "${faults[@]}")"
  "Grains:($(any_of "${storage[@]}"))&$(none_of "${repair[@]}")"
)
for project in tests/*.Tests; do
  project=$(basename "$project" .Tests)
  case "$project" in Cluster|Grains|Silo|Simulation|Grains.Interfaces) ;; *) clusters+=("$project") ;; esac
done
# Tests of scale force full garbage collections, which are cheap only in a process of their own.
computing=(
  "Simulation:$(none_of .Scale.)"
  "Simulation:$(any_of .Scale.)"
  Grains.Interfaces
)

case "${1:-quick}" in
  quick) KV_TEST_FILTER='Part!=slow' at_once=3 ;;
  real) KV_TEST_FILTER='Part=real' at_once=2 clusters=(Tool Silo) computing=() ;;
  # Slow tests put their clusters under load.
  slow) KV_TEST_FILTER='' at_once=2 ;;
  *) KV_TEST_FILTER=$1 at_once=2 ;;
esac
KV_TEST_LOGS=$(mktemp -d)
export KV_TEST_FILTER KV_TEST_LOGS DOTNET_CLI_UI_LANGUAGE=en
trap 'for group in $(jobs -p); do kill -- "-$group" 2>/dev/null || true; done; rm -rf "$KV_TEST_LOGS"' EXIT
trap 'exit 130' INT

# These take the processor time that all others leave.
[ ${#computing[@]} -eq 0 ] || start 19 2 "${computing[@]}"
background=${!:-}
# Each node of these tests is a process of its own. Their start would starve other clusters.
start 0 1 Cluster
wait $!
start 0 "${KV_TEST_JOBS:-$at_once}" "${clusters[@]}"
wait $!
[ -z "$background" ] || wait "$background"

awk '
  /^(Passed|Failed|Skipped)! / {
    for (i = 1; i <= NF; i++) {
      if ($i == "Failed:") failed += $(i + 1)
      if ($i == "Passed:") passed += $(i + 1)
      if ($i == "Skipped:") skipped += $(i + 1)
    }
  }
  END { if (skipped) printf "%d left out\n", skipped; printf "%d passed, %d failed\n", passed, failed; exit (failed > 0 || passed == 0) }
' "$KV_TEST_LOGS"/*
