#!/usr/bin/env bash
# A cluster of several processes on this machine: silos and a front door. `kv cluster` calls it. They find each other through
# seeds, or in PostgreSQL where `postgres` has a connection string.
#
# Everything that it knows is in its directory: for each process NAME a file NAME.env with its settings (readable by its owner alone), NAME.command, NAME.log, and NAME.pid while it
# runs. NAME.exit has the code that it ended with. NAME.down means that it is not to run: it was ended by hand, or could not start. What ends otherwise is started again, as a
# supervisor would.
#
# nodes.list has a line for each node that is to run: its name, its place in the rows of ports, and the settings with which it came, if it came later. up.options has what `up` was told.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
kv=${KV_COMMAND:-./kv}
ready_seconds=60
stop_seconds=30

# Many processes on few cores: each heap has one part, not one for each core. There are 32 MB for new objects: .NET would go by the size
# of the processor's cache, which it often cannot read in a virtual machine.
export DOTNET_gcServer=0 DOTNET_GCgen0size=0x2000000

fail() { echo "kv: $*" >&2; exit 1; }

number() { [[ "$2" =~ ^[0-9]{1,5}$ ]] && [ "$2" -ge "$3" ] && [ "$2" -le "$4" ] || fail "cluster: $1 must be $3 to $4; it is '$2'."; }

kv_variables() { compgen -e | grep -i '^Kv__' || true; }

# The script's own settings would override these without a word.
check_variables() {
  local variable
  for variable in $(kv_variables); do
    case "${variable,,}" in
      kv__members|kv__node__name|kv__node__*port|kv__store__directory|kv__store__fsync|kv__clustering__*|kv__api__meters__[012])
        echo "kv: cluster cannot use $variable: it makes that setting itself. Unset it; '$kv cluster up --help' lists the options." >&2
        exit 2 ;;
    esac
  done
}

# Keeps the variables of `up` for processes that start later, from another shell. A variable of that shell goes first.
write_variables() (
  umask 077
  for variable in $(kv_variables); do
    printf '[ -v %s ] || %s=%q\n' "$variable" "$variable" "${!variable}"
  done >"$data/up.variables"
)

# Nodes refuse the settings of a front door, and a front door those of nodes.
drop_variables_of_others() {
  local variable
  for variable in $(kv_variables); do
    case "${variable,,}" in
      kv__api__*|kv__tls__*|kv__clusterid|kv__serviceid) ;;
      kv__failover__*) [ "$1" = front-door ] || unset "$variable" ;;
      *) [ "$1" != front-door ] || unset "$variable" ;;
    esac
  done
}

read_options() {
  local program
  nodes=5 port=8080 silo_port=11111 gateway_port=30000 postgres_port="" postgres="" no_postgres=""
  data=data/cluster detach="" fsync=always yes="" settings=()
  while [ $# -gt 0 ]; do
    case "$1" in
      --detach) detach=1; shift; continue ;;
      --no-postgres) [ "$action" = up ] || fail "cluster: unknown option '$1'."; no_postgres=1; shift; continue ;;
      --yes) [ "$action" = remove ] || fail "cluster: unknown option '$1'."; yes=1; shift; continue ;;
      --weight|--zone) [ "$action" = add ] || fail "cluster: unknown option '$1'."; [ $# -ge 2 ] || fail "cluster: $1 needs a value." ;;
      --nodes|--port|--silo-port|--gateway-port|--postgres-port|--postgres|--data|--fsync) [ $# -ge 2 ] || fail "cluster: $1 needs a value." ;;
      *) fail "cluster: unknown option '$1'." ;;
    esac
    case "$1" in
      --nodes) nodes=$2; number --nodes "$2" 1 50 ;;
      --port) port=$2; number --port "$2" 1 65000 ;;
      --silo-port) silo_port=$2; number --silo-port "$2" 1 65000 ;;
      --gateway-port) gateway_port=$2; number --gateway-port "$2" 1 65000 ;;
      --postgres-port) postgres_port=$2; number --postgres-port "$2" 1 65000 ;;
      --postgres) postgres=$2 ;;
      --data) data=$2 ;;
      --fsync) fsync=$2 ;;
      --weight) settings+=("Kv__Node__Weight=$2"); number --weight "$2" 1 128 ;;
      --zone) settings+=("Kv__Node__Zone=$2"); [[ "$2" =~ ^[^[:space:]\']{1,128}$ ]] || fail "cluster: a zone has no spaces or quotes, and at most 128 characters." ;;
    esac
    shift 2
  done
  [ -z "$no_postgres" ] || [ -z "$postgres$postgres_port" ] || fail "cluster: --no-postgres excludes --postgres and --postgres-port."
  [[ ! "$action" =~ ^(up|add|restart)$ ]] || check_variables
  mkdir -p "$data"
  data=$(cd "$data" && pwd)
  # Before anything is stopped. Processes start in a directory of their own.
  [[ "$action" =~ ^(up|add|remove|restart)$ ]] || return 0
  for program in KV_SILO KV_CLIENT_API; do
    [ -n "${!program:-}" ] || continue
    [ -f "${!program}" ] || fail "$program names ${!program}, which is not there."
    export "$program=$(realpath -s "${!program}")"
  done
}

is_running() { [ -f "$data/$1.pid" ] && kill -0 "$(cat "$data/$1.pid")" 2>/dev/null; }

# Starts a process of its own session, so that what a terminal sends reaches this script alone.
start() {
  local name=$1
  rm -f "$data/$name.pid" "$data/$name.exit"
  (
    set -a
    # shellcheck disable=SC1091
    [ ! -f "$data/up.variables" ] || . "$data/up.variables"
    drop_variables_of_others "$name"
    # shellcheck disable=SC1090
    . "$data/$name.env"
    set +a
    cd "$data"
    # shellcheck disable=SC2016,SC2046
    exec setsid bash -c '"$@" & echo $! >"$0.pid"; wait $!; echo $? >"$0.exit"' "$data/$name" $(cat "$data/$name.command") >>"$data/$name.log" 2>&1 </dev/null
  ) &
  disown $! 2>/dev/null || true
  until [ -s "$data/$name.pid" ]; do sleep 0.02; done
  # Only now: what has no such file and does not run is started by the supervisor.
  rm -f "$data/$name.down"
}

url_of() { sed -n "s/^ASPNETCORE_URLS='\(.*\)'$/\1/p" "$data/$1.env"; }

health_of() { curl -s -m 2 "$(url_of "$1")/health/ready" 2>/dev/null || true; }

await_ready() {
  local name=$1 until=$((SECONDS + ready_seconds))
  until [[ "$(health_of "$name")" == *'"status":"ok"'* || "$(health_of "$name")" == *'"status":"degraded"'* ]]; do
    if ! is_running "$name"; then
      if [ "$action" = up ] && tail -n 20 "$data/$name.log" | grep -Eq "Node '?$name'? was removed from the cluster in version"; then
        forget "$name"
        echo "$name was removed from the cluster and is not started any more. Its data is left as it is."
        return
      fi
      tail -n 20 "$data/$name.log" >&2
      fail "$name ended before it was ready; its log is $data/$name.log."
    fi
    [ $SECONDS -lt $until ] || { tail -n 20 "$data/$name.log" >&2; fail "$name was not ready after $ready_seconds s; its log is $data/$name.log."; }
    sleep 0.2
  done
}

# As the user of Debian's package where this is root, who must not run a server.
as_postgres() { if [ "$(id -u)" -eq 0 ]; then su -s /bin/bash postgres -c "$1"; else bash -c "$1"; fi; }

postgres_bin() {
  local program
  for program in /usr/lib/postgresql/*/bin/initdb /usr/local/lib/postgresql/*/bin/initdb /usr/local/pgsql/bin/initdb /usr/local/bin/initdb /usr/bin/initdb; do
    [ ! -x "$program" ] || { dirname "$program"; return; }
  done
  fail "PostgreSQL is not installed."
}

postgres_directory() { echo "$data/postgres"; }

start_postgres() {
  local directory bin
  directory=$(postgres_directory)
  bin=$(postgres_bin)
  rm -f "$data/postgres.down"
  as_postgres "'$bin/pg_ctl' -D '$directory/data' -w -t 30 -l '$directory/log' -o \"-p $(cat "$directory/port") -c listen_addresses=127.0.0.1 -c unix_socket_directories='$directory'\" start" >/dev/null \
    || { tail -n 5 "$directory/log" >&2; fail "PostgreSQL could not be started."; }
}

stop_postgres() {
  [ -f "$data/postgres/data/postmaster.pid" ] || return 0
  as_postgres "'$(postgres_bin)/pg_ctl' -D '$data/postgres/data' -w -m ${1:-fast} stop" >/dev/null 2>&1 || true
}

# A server of its own, which only this machine reaches, with a password that nobody has to know.
make_postgres() {
  local directory bin password postgres_port=${postgres_port:-54329}
  bash "$root/infra/postgres/install.sh"
  directory=$(postgres_directory)
  bin=$(postgres_bin)
  if [ ! -f "$directory/data/PG_VERSION" ]; then
    mkdir -p "$directory"
    password=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
    (umask 077 && printf '%s' "$password" >"$directory/password")
    [ "$(id -u)" -ne 0 ] || chown -R postgres "$directory"
    as_postgres "test -r '$directory/password'" || fail "the user postgres cannot reach $directory: name another directory with --data."
    as_postgres "'$bin/initdb' -D '$directory/data' -U kv -E UTF8 --auth=scram-sha-256 --pwfile='$directory/password'" >"$data/initdb.log" 2>&1 || fail "initdb failed: see $data/initdb.log."
  fi
  echo "$postgres_port" >"$directory/port"
  as_postgres "'$bin/pg_ctl' -D '$directory/data' status" >/dev/null 2>&1 || start_postgres
  password=$(cat "$directory/password")
  postgres="Host=127.0.0.1;Port=$postgres_port;Username=kv;Password=$password;Database=postgres"
}

# Whether all these programs have the setting Kv:Clustering:Seeds. Starting one to ask it could start a server, so this looks for the
# setting in the library that nodes and front doors both have. An empty word names no program.
know_seeds() {
  local program
  for program in "$@"; do
    [ -z "$program" ] || grep -qs get_Seeds "$(dirname "$(realpath "$program")")/OrleansKv.Client.Api.dll" || return
  done
}

uses_seeds() { grep -qsx 'postgres=""' "$data/up.options"; }

# A directory keeps its PostgreSQL until it is told otherwise: with it, nodes can go back to an earlier release one at a time.
needs_own_postgres() {
  [ -z "$postgres$no_postgres" ] || return
  [ -n "$postgres_port" ] || ! know_seeds "${KV_SILO:-}" "${KV_CLIENT_API:-}" || { [ -d "$data/postgres/data" ] && ! uses_seeds; }
}

# Before a program is started in a running cluster. Processes with seeds and those with a database do not see each other, so one that
# knows no seeds takes all others with it.
prepare_for() {
  local name running=()
  uses_seeds && ! know_seeds "$1" || return 0
  echo "kv: $1 knows no seeds: all running processes are restarted with PostgreSQL." >&2
  # shellcheck disable=SC1091
  (. "$data/up.options"; make_postgres; write_clustering; write_options)
  for name in $(processes); do ! is_running "$name" || running+=("$name"); done
  stop "${running[@]}"
  for name in "${running[@]}"; do start "$name"; done
  for name in "${running[@]}"; do await_ready "$name"; done
}

# Tells all processes how to find the others from their next start on. Every node is a seed, as any of them may be removed.
write_clustering() {
  local name lines
  if [ -n "$postgres" ]; then
    lines=("Kv__Clustering__Kind='AdoNet'" "Kv__Clustering__ConnectionString='$postgres'")
  else
    lines=("Kv__Clustering__Seeds='$(awk -v first="$silo_port" '{ print "127.0.0.1:" first + $2 - 1 }' "$data/nodes.list" | paste -sd ,)'")
  fi
  for name in "$data"/*.env; do
    # The supervisor may read the file at any time.
    (umask 077 && { grep -v '^Kv__Clustering__' "$name"; printf '%s\n' "${lines[@]}"; } >"$name.new")
    mv "$name.new" "$name"
  done
}

# NAME and then settings as NAME=VALUE, kept for starts to come.
write_settings() {
  local name=$1 setting
  shift
  (umask 077 && for setting in "$@"; do printf "%s='%s'\n" "${setting%%=*}" "${setting#*=}"; done >"$data/$name.env")
}

# The program that a process runs from now on. Where the caller names none, it keeps the one that it has.
write_command() {
  local program=${KV_SILO:+"$KV_SILO serve"}
  [ "$1" != front-door ] || program=${KV_CLIENT_API:-}
  [ -z "$program" ] || echo "dotnet $program" >"$data/$1.command"
}

# A node's name, its place in the rows of ports, and further settings.
write_node() {
  local name=$1 place=$2 members
  shift 2
  members=$(seq -s , -f 'node-%g' "$nodes")
  # Each node counts on its share of the processors: threads that get in each other's way cost a sixth of the rate.
  write_settings "$name" Kv__Members="$members" Kv__Node__Name="$name" Kv__Node__SiloPort=$((silo_port + place - 1)) Kv__Node__GatewayPort=$((gateway_port + place - 1)) \
    Kv__Store__Directory="$data/$name" Kv__Store__Fsync="$fsync" \
    ASPNETCORE_URLS="http://127.0.0.1:$((port + place))" Logging__LogLevel__Default=Warning Logging__LogLevel__OrleansKv=Information \
    Logging__Console__FormatterName=simple 'Logging__Console__FormatterOptions__TimestampFormat=HH:mm:ss.fff ' Kv__Api__Meters__0=OrleansKv Kv__Api__Meters__1=System.Runtime \
    Kv__Api__Meters__2=Microsoft.Orleans DOTNET_PROCESSOR_COUNT=$((($(nproc) + nodes - 1) / nodes)) "$@"
  write_command "$name"
}

write_options() {
  (umask 077 && declare -p nodes port silo_port gateway_port postgres fsync KV_SILO | sed 's/^declare -[-x]* //' >"$data/up.options")
}

write_processes() {
  local node front="127.0.0.1:$port"
  if [ ! -f "$data/up.options" ]; then seq -f 'node-%g' "$nodes" | awk '{ print $0, NR }' >"$data/nodes.list"; fi
  while read -ra node; do write_node "${node[@]}"; done <"$data/nodes.list"
  write_settings front-door ASPNETCORE_URLS="http://$front" Logging__LogLevel__Default=Warning \
    Logging__Console__FormatterName=simple 'Logging__Console__FormatterOptions__TimestampFormat=HH:mm:ss.fff '
  write_command front-door
  write_clustering
}

processes() { find "$data" -maxdepth 1 -name '*.command' -printf '%f\n' | sed 's/\.command$//' | sort -V; }

# Stops processes in order and returns when they have ended. What does not end in time is killed: one that is frozen never would.
stop() {
  local name until=$((SECONDS + stop_seconds))
  for name in "$@"; do
    touch "$data/$name.down"
    ! is_running "$name" || kill "$(cat "$data/$name.pid")" 2>/dev/null || true
  done
  for name in "$@"; do
    while is_running "$name" && [ $SECONDS -lt $until ]; do sleep 0.1; done
    ! is_running "$name" || kill_process "$name"
    rm -f "$data/$name.pid"
  done
}

kill_process() {
  kill -9 "$(cat "$data/$1.pid")" 2>/dev/null || true
  while is_running "$1"; do sleep 0.05; done
}

# The main thread takes the signal only when it gets a core. Until then the other threads go on, and can store a write.
freeze_process() {
  local pid until=$((SECONDS + stop_seconds))
  pid=$(cat "$data/$1.pid")
  kill -STOP "$pid"
  while grep -qs '^State:.[RSD]' "/proc/$pid/status"; do
    [ $SECONDS -lt $until ] || { kill -CONT "$pid"; fail "$1 did not stand still within $stop_seconds s. It goes on."; }
    sleep 0.01
  done
}

stop_all() {
  # shellcheck disable=SC2046
  stop $(processes)
  stop_postgres
  rm -f "$data/supervisor.pid"
}

# What ends by itself is started again: with PostgreSQL, a silo that others have declared dead ends itself, and comes back as a new one.
# One that cannot start, as its node was removed, would end again.
supervise() {
  local name code
  local -A failures=()
  echo $BASHPID >"$data/supervisor.pid"
  while sleep 1; do
    for name in $(processes); do
      if [ ! -f "$data/$name.down" ] && ! is_running "$name" && [ ! -f "$data/$name.down" ]; then
        code=$(cat "$data/$name.exit" 2>/dev/null || echo unknown)
        # What it needs may come back, as a database does.
        if [ "$code" = 1 ] || [ "$code" = 2 ]; then failures[$name]=$((${failures[$name]:-0} + 1)); else failures[$name]=0; fi
        if [ "${failures[$name]}" -ge 3 ]; then
          failures[$name]=0
          echo "kv: $name cannot start, and is left alone" >>"$data/supervisor.log"
          touch "$data/$name.down"
        else
          echo "kv: $name ended with $code and is started again" >>"$data/supervisor.log"
          start "$name"
        fi
      fi
    done
  done
}

up() {
  local name began
  [ ! -f "$data/supervisor.pid" ] || ! kill -0 "$(cat "$data/supervisor.pid")" 2>/dev/null || fail "a cluster runs in $data already: $kv cluster stop ends it."
  if [ -f "$data/up.options" ]; then
    # shellcheck disable=SC1091,SC2030
    began=$(. "$data/up.options" && echo "$nodes")
  elif [ ! -f "$data/nodes.list" ]; then
    # Earlier releases left neither, but what they told the nodes.
    began=$(awk -F , '/^Kv__Members=/ { print NF; exit }' "$data"/node-*.env 2>/dev/null || true)
  fi
  [ "${began:-$nodes}" = "$nodes" ] || fail "the cluster in $data began with $began nodes, which never change: start it with --nodes $began."
  [ -z "$no_postgres" ] || know_seeds "${KV_SILO:-}" "${KV_CLIENT_API:-}" \
    || fail "cluster: --no-postgres needs programs that know seeds; KV_SILO or KV_CLIENT_API names one of an earlier release."
  rm -f "$data"/*.command "$data"/*.env "$data"/*.down "$data"/*.pid "$data"/*.exit
  # Whatever goes wrong, nothing is left behind.
  trap 'exit 1' INT TERM
  trap 'stop_all' EXIT
  if needs_own_postgres; then make_postgres; fi
  write_variables
  write_processes
  [ -z "${began:-}" ] || write_options
  for name in $(processes); do start "$name"; done
  for name in $(processes); do await_ready "$name"; done
  # Only now: a first start that failed does not decide how many nodes there are.
  write_options
  cat <<TEXT
$(wc -l <"$data/nodes.list") nodes and a front door, a process each. Data and logs are in $data.
  http://127.0.0.1:$port           the front door
  http://127.0.0.1:$((port + 1)) and so on   the nodes
$kv cluster status tells how they are, add|remove|kill|restart|freeze|thaw NAME changes that; what ends by itself is started again.
TEXT
  [ -z "$postgres" ] || echo "They find each other in PostgreSQL. After a stop, up --no-postgres moves them to seeds, with their data."
  if [ -n "$detach" ]; then
    trap - EXIT
    supervise </dev/null >/dev/null 2>&1 &
    disown
    return
  fi
  echo "Ctrl-C stops it."
  trap 'exit 0' INT TERM
  supervise &
  wait
}

need_process() {
  [[ "${1:-}" =~ ^[A-Za-z0-9-]+$ ]] || fail "cluster: the name of a process is expected: node-1 and so on, front-door, or postgres."
}

control() {
  local action=$1 name=$2
  if [ "$name" = postgres ]; then
    [[ "$action" =~ ^(kill|restart)$ ]] || fail "cluster: postgres can be killed and restarted only."
    if uses_seeds; then
      echo "postgres: nothing to $action: this cluster uses seeds, and runs no PostgreSQL"
      return
    fi
    [ -d "$data/postgres/data" ] || fail "this cluster has no PostgreSQL of its own."
    if [ "$action" = kill ]; then stop_postgres immediate; else stop_postgres; start_postgres; fi
    echo "postgres: $action done"
    return
  fi
  [ -f "$data/$name.command" ] || fail "there is no $name in $data."
  case "$action" in
    kill)
      is_running "$name" || fail "$name is not running."
      touch "$data/$name.down"
      kill_process "$name"
      ;;
    stop) is_running "$name" || fail "$name is not running."; stop "$name" ;;
    restart)
      if [ "$name" = front-door ]; then prepare_for "${KV_CLIENT_API:-}"; else prepare_for "${KV_SILO:-}"; fi
      stop "$name"; write_command "$name"; start "$name"; await_ready "$name"
      # Nodes that are added from now on run the new program too.
      if [ "$name" != front-door ] && [ -n "${KV_SILO:-}" ] && [ -f "$data/up.options" ]; then
        printf 'KV_SILO=%q\n' "$KV_SILO" >>"$data/up.options"
      fi
      ;;
    freeze) is_running "$name" || fail "$name is not running."; freeze_process "$name" ;;
    thaw) is_running "$name" || fail "$name is not running."; kill -CONT "$(cat "$data/$name.pid")" ;;
  esac
  echo "$name: $action done"
}

# NAME role|status: what the cluster says of a node; nothing when it does not know the node. Fails when it does not answer.
ask_about() {
  local answer
  # Not as an argument, which everybody can read.
  answer=$(curl -sf -m 15 -H @<(printf '%s' "${KV_KEY:+Authorization: Bearer $KV_KEY}") "http://127.0.0.1:$port/v1/cluster/nodes") || return
  sed -n "s/.*\"node\":\"$1\",\"zone\":[^{]*\"$2\":\"\([a-z]*\)\".*/\1/p" <<<"$answer"
}

# Changes the ring, and returns when that is done.
change_ring() { dotnet "$KV_SILO" plan "$@" --now --port "$port"; }

# Has what `up` was told.
need_cluster() {
  [ -f "$data/supervisor.pid" ] && kill -0 "$(cat "$data/supervisor.pid")" 2>/dev/null || fail "no cluster runs in $data: $kv cluster up starts one, and --data names another directory."
  [ -f "$data/up.options" ] || fail "the cluster in $data was started by an earlier release: stop it and start it again."
  # A program that the caller names goes before the one that `up` had.
  local silo=${KV_SILO:-}
  # shellcheck disable=SC1091
  . "$data/up.options"
  KV_SILO=${silo:-$KV_SILO}
}

# Ends a node that holds nothing any more. Its directory stays: the node may join again with it. So does NAME.down, which the supervisor may look for yet.
forget() {
  stop "$1"
  rm -f "$data/$1".{command,env,exit}
  sed -i "/^$1 /d" "$data/nodes.list"
  write_clustering
}

# The first place after those of all nodes whose ports nobody listens at.
free_place() {
  local place
  place=$(awk '$2 > most { most = $2 } END { print most + 1 }' "$data/nodes.list")
  while listens $((port + place)) || listens $((silo_port + place - 1)) || listens $((gateway_port + place - 1)); do place=$((place + 1)); done
  echo "$place"
}

listens() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

add() {
  local name=$1 place until
  need_cluster
  if [ -f "$data/$name.command" ]; then
    is_running "$name" || fail "$name is a node of this cluster and does not run: $kv cluster restart $name starts it."
    [ "$(ask_about "$name" role)" != member ] || fail "$name is a node of this cluster already."
  else
    prepare_for "$KV_SILO"
    # That may have changed the options.
    need_cluster
    place=$(free_place)
    # The supervisor is not to start it too.
    touch "$data/$name.down"
    write_node "$name" "$place" "${settings[@]}"
    echo "$name $place ${settings[*]}" >>"$data/nodes.list"
    write_clustering
    # What has become a member stays, whatever ends this script, and so does what may be one.
    trap '! role=$(ask_about "$name" role) || [ "$role" = member ] || forget "$name"' EXIT
    start "$name"
    await_ready "$name"
    echo "$name: ready, $(url_of "$name")"
    # The node that is asked next may need a moment to hear of it.
    until=$((SECONDS + 15))
    until [ "$(ask_about "$name" status)" = alive ] || [ $SECONDS -ge $until ]; do sleep 0.2; done
  fi
  change_ring join "$name"
}

remove() {
  local name=$1 role answer
  need_cluster
  grep -q "^$name " "$data/nodes.list" || fail "there is no node $name in this cluster: $kv cluster status lists them."
  role=$(ask_about "$name" role) \
    || fail "the front door does not answer, and has to say what $name is to the cluster: see $kv cluster status."
  # A node that left long ago, and has not run since, is not known any more.
  role=${role:-spare}
  if [ "$role" != spare ] && is_running "$name"; then
    change_ring leave "$name"
  elif [ "$role" != spare ]; then
    cat <<TEXT
$name does not run. If it is removed, the others copy what it had from each other, and it can never come back: what only $name has is lost.
To keep it, start it: $kv cluster restart $name
TEXT
    [ -n "$yes" ] || [ -t 0 ] || fail "$name was not removed: there is no terminal to ask at. Add --yes if you mean it."
    touch "$data/$name.down"
    if [ -z "$yes" ]; then
      read -r -p "Remove it for good? (yes/no) " answer
      [ "$answer" = yes ] || fail "$name was not removed."
    fi
    # It takes the others some seconds to see that it has ended.
    for ((i = 0; i < stop_seconds * 2; i++)); do [ "$(ask_about "$name" status)" != down ] || break; sleep 0.5; done
    change_ring remove "$name"
  fi
  forget "$name"
  echo "$name: removed"
}

status() {
  local name state
  for name in $(processes); do
    state="not running"
    case "$(cat "$data/$name.exit" 2>/dev/null)" in 1|2) state="$(tail -n 1 "$data/$name.log")" ;; esac
    if is_running "$name"; then state="pid $(cat "$data/$name.pid"), $(url_of "$name"), $(health_of "$name" | grep . || echo "no answer")"; fi
    echo "$name: $state"
  done
}

command -v curl >/dev/null || fail "cluster: curl is not on PATH."
action=${1:-}
[ $# -eq 0 ] || shift
case "$action" in
  up) read_options "$@"; up ;;
  stop) if [[ "${1:-}" != -* && -n "${1:-}" ]]; then need_process "$1"; name=$1; shift; read_options "$@"; control stop "$name"; exit; fi
    read_options "$@"
    compgen -G "$data/*.pid" >/dev/null || echo "kv: no cluster runs in $data; --data names another directory." >&2
    if [ -f "$data/supervisor.pid" ]; then kill "$(cat "$data/supervisor.pid")" 2>/dev/null || true; fi; stop_all ;;
  status) read_options "$@"; status ;;
  kill|restart|freeze|thaw) need_process "${1:-}"; name=$1; shift; read_options "$@"; control "$action" "$name" ;;
  add|remove)
    [[ "${1:-}" =~ ^[A-Za-z0-9][A-Za-z0-9-]{0,63}$ && ! "$1" =~ ^(postgres|front-door|supervisor|initdb)$ ]] \
      || fail "cluster: the name of a node is expected: up to 64 letters, digits and hyphens."
    name=$1; shift; read_options "$@"; "$action" "$name" ;;
  *) fail "cluster: up, stop, status, add, remove, kill, restart, freeze or thaw is expected." ;;
esac
