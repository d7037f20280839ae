#!/usr/bin/env bash
# Runs the tests that `./kv test` has built, several processes at once, and ends with one line for all.
# Usage: run.sh [core|rest|long|quick|real|slow|in-turn|FILTER]. KV_TEST_JOBS is how many test processes run clusters at the same time.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# Tests start hundreds of nodes and run none for long, so profiling code to compile it better does not pay.
export DOTNET_TieredPGO=0
# A process with a low priority may take long to start.
export VSTEST_CONNECTION_TIMEOUT=600

# Filters for the tests that have one of these words in their full names, and for all others.
any_of() { local IFS='|'; echo "${*/#/FullyQualifiedName~}"; }
none_of() { local IFS='&'; echo "${*/#/FullyQualifiedName!~}"; }

# The core tests of a project have one of these words in their full names. They need only the .NET SDK, and core.slnf builds them.
core_words() {
  case "$1" in
    Grains) echo .Versioning. .Membership. .HashRingTests. .Quorum .CasPaxosTests. .MerkleTreeTests. .CompactionTests. .DamageTests. \
      .ObjectTests. .FailureTests. .LinearizableKeyTests. ;;
    Client.Api) echo .Objects. .Buckets. .Listing. .Problems. ;;
    Simulation) echo .Checks. .FewSeedsTests. ;;
  esac
}

assembly_of() { echo "artifacts/bin/$1.Tests/release/OrleansKv.${1#OrleansKv.}.Tests.dll"; }

# A job is PROJECT, or PROJECT:FILTER for a part of it. Prints its log in one piece when it has ended.
run_job() {
  local project=${1%%:*} chosen=$KV_TEST_FILTER words log
  [[ "$1" != *:* ]] || chosen="${chosen:+($chosen)&}(${1#*:})"
  # One list of words makes both filters, so no test is in both suites, or left between them.
  read -ra words <<<"$(core_words "$project")"
  case "$KV_TEST_SUITE" in
    core) chosen+="&($(any_of "${words[@]}"))" ;;
    rest) [ ${#words[@]} -eq 0 ] || chosen+="&$(none_of "${words[@]}")" ;;
  esac
  # The simulator makes much garbage and does not mind pauses. One thread collects it, after every 256 MiB.
  [ "$project" != Simulation ] || export DOTNET_gcServer=0 DOTNET_gcConcurrent=0 DOTNET_GCgen0size=0x10000000
  log=$(mktemp "$KV_TEST_LOGS/running/$project.XXXXXX")
  # A crash of the test process counts as a failure, although no test reports one.
  dotnet test "$(assembly_of "$project")" --nologo \
    ${chosen:+--filter "$chosen"} >"$log" 2>&1 || grep -q '^Failed! ' "$log" || echo "Failed! $1 was aborted. Failed: 1" >>"$log"
  sed -E '/^(VSTest version|Starting test execution|Test run for|A total of|No test matches|$)/d' "$log"
  if [ "$KV_TEST_SUITE" = in-turn ] && grep -q '^Passed! ' "$log" && ! grep -q '^Failed! ' "$log"; then
    { cat "$log"; git describe --always --dirty || echo unknown; } >"$KV_TEST_PASSED/$1.passed"
  fi
  mv "$log" "$KV_TEST_LOGS/ended"
}
export -f any_of none_of core_words assembly_of run_job

# A job for each class with slow tests. Those of Tool stay together, because they share the packages that the first one builds.
slow_jobs() {
  local project
  for project in tests/*.Tests; do
    project=$(basename "$project" .Tests)
    [ "$project" != Tool ] || { echo Tool; continue; }
    dotnet test "$(assembly_of "$project")" --nologo --list-tests --filter Part=slow \
      | sed -nE "s/^    ([[:alnum:]_.+]+\.)\w+(\(.*)?$/$project:FullyQualifiedName~\1/p" | sort -u || return
  done
}

# Queues the slow jobs that no earlier run has passed. The logs of the others count as if they had just ended.
resume() {
  local all job
  mkdir -p "$KV_TEST_PASSED"
  all=$(slow_jobs)
  if compgen -G "$KV_TEST_PASSED/*.passed" >/dev/null; then
    echo "kv: earlier passes count. They are of: $(tail -qn 1 "$KV_TEST_PASSED"/*.passed | sort -u | xargs)."
  fi
  for job in $all; do
    if [ -f "$KV_TEST_PASSED/$job.passed" ]; then cp "$KV_TEST_PASSED/$job.passed" "$KV_TEST_LOGS/ended"; else alone+=("$job"); fi
  done
  echo "kv: ${#alone[@]} of $(wc -l <<<"$all") jobs are left. Remove $KV_TEST_PASSED to run all again."
}

# NICENESS COUNT JOBS: runs so many jobs at once, in the background. They get a process group of their own, since `dotnet test` does
# not pass a signal on to the tests.
start() {
  [ $# -gt 2 ] || return 0
  set -m
  printf '%s\0' "${@:3}" | nice -n "$1" xargs -0 -n 1 -P "$2" bash -c 'run_job "$0"' &
  set +m
  started+=($!)
}

# Waits for all jobs that were started.
finish() {
  local group
  for group in "${started[@]}"; do wait "$group"; done
  started=()
}

show_progress() {
  local all=$(($1 + ${#alone[@]} + ${#clusters[@]} + ${#computing[@]})) ended running
  while sleep 30 && kill -0 $$ 2>/dev/null; do
    ended=$(ls "$KV_TEST_LOGS/ended" | wc -l)
    running=$(ls "$KV_TEST_LOGS/running" | sed 's/\.[^.]*$//' | sort -u | xargs)
    echo "kv: testing for $SECONDS s, $ended of $all jobs done. Running: ${running// /, }"
  done
}

# Each node of these tests is a process in a session of its own. Their start would starve other clusters. And Linux shares the processors
# between sessions first, so even a job with the lowest priority would slow them.
alone=(Cluster Kubernetes)
# The two large projects are cut in parts, so that one part computes while another waits. Each process takes seconds to warm up,
# so there are few. The longest jobs come first.
repair=(.Handoff. .AntiEntropy. .Reaping. .Listing.) faults=(.Drill. .Up. .Page. Tour) storage=(.Storage.Log. .Versioning.)
clusters=(
  "Silo:$(none_of "${faults[@]}")"
  "Grains:$(none_of "${repair[@]}" "${storage[@]}")"
  "Grains:$(any_of "${repair[@]}")"
  "Silo:$(any_of "${faults[@]}")"
  "Grains:($(any_of "${storage[@]}"))&$(none_of "${repair[@]}")"
)
for project in tests/*.Tests; do
  project=$(basename "$project" .Tests)
  case "$project" in Cluster|Kubernetes|Grains|Silo|Simulation|Grains.Interfaces) ;; *) clusters+=("$project") ;; esac
done
# Tests of scale force full garbage collections, which are cheap only in a process of their own.
computing=(
  "Simulation:$(none_of .Scale.)"
  "Simulation:$(any_of .Scale.)"
  Grains.Interfaces
)

KV_TEST_SUITE=${1:-core}
case "$KV_TEST_SUITE" in
  core) KV_TEST_FILTER='Part!=slow&Part!=long' at_once=2 alone=() clusters=(Grains Client.Api) computing=(Simulation) ;;
  # With more jobs than cores, nodes miss their time-outs on a slow machine.
  rest) KV_TEST_FILTER='Part!=slow&Part!=long' at_once=2 ;;
  long) KV_TEST_FILTER='Part!=slow&Part=long' at_once=2 ;;
  quick) KV_TEST_FILTER='Part!=slow' at_once=2 ;;
  # The drill in Silo must not run beside the compiler, which Tool starts.
  real) KV_TEST_FILTER='Part=real' at_once=1 alone=(Cluster Tool Silo) clusters=() computing=() ;;
  # Slow tests put their clusters under load.
  slow) KV_TEST_FILTER='' at_once=2 ;;
  in-turn) KV_TEST_FILTER='Part=slow' at_once=1 alone=() clusters=() computing=() ;;
  *) KV_TEST_FILTER=$1 at_once=2 ;;
esac
KV_TEST_LOGS=$(mktemp -d)
mkdir "$KV_TEST_LOGS"/{running,ended}
export KV_TEST_SUITE KV_TEST_FILTER KV_TEST_LOGS KV_TEST_PASSED=${KV_TEST_PASSED:-artifacts/passed-tests} DOTNET_CLI_UI_LANGUAGE=en
trap 'for group in $(jobs -p); do kill -- "-$group" 2>/dev/null || true; done; rm -rf "$KV_TEST_LOGS"' EXIT
trap 'exit 130' INT

[ "$KV_TEST_SUITE" != in-turn ] || resume
resumed=$(ls "$KV_TEST_LOGS/ended" | wc -l)

set -m
show_progress "$resumed" >&2 &
progress=$!
set +m

started=()
start 0 1 "${alone[@]}"
finish
# These take the processor time that all others leave.
start 19 2 "${computing[@]}"
start 0 "${KV_TEST_JOBS:-$at_once}" "${clusters[@]}"
finish
kill -- "-$progress"

awk '
  /^(Passed|Failed|Skipped)! / {
    for (i = 1; i <= NF; i++) {
      if ($i == "Failed:") failed += $(i + 1)
      if ($i == "Passed:") passed += $(i + 1)
      if ($i == "Skipped:") skipped += $(i + 1)
    }
  }
  END { if (skipped) printf "%d left out\n", skipped; printf "%d passed, %d failed\n", passed, failed; exit (failed > 0 || passed == 0) }
' "$KV_TEST_LOGS"/ended/*
# All have passed, so the next run starts anew.
[ "$KV_TEST_SUITE" != in-turn ] || rm -f "$KV_TEST_PASSED"/*.passed
