#!/bin/bash
# The case `postgres` of ci/measure: interactive transactions in both modes beside PostgreSQL and, with --previous,
# beside an earlier lockstepd. The systems take turns in every round, and each figure is the median of the rounds.
# The method is in docs/testing/benchmarks.md. Source after the other files of tests/bench/.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and measure_lib.sh.
# shellcheck disable=SC2034  # in_turns uses arrays by name.

source tests/bench/postgres_cluster.sh

# Each system is a cluster of SYSTEM1 to SYSTEM3: concurrent, default, previous-concurrent, previous or postgres.
# Lockstep's are used through libsql-client-go. The systems go-driver and previous-go-driver are the clusters
# `concurrent` and `previous-concurrent` through the driver of clients/go.
declare -A medians=()
transfer_keys=(per_second retry_percent fairness lone_p50_us server_cpu_us client_cpu_us)

# start_lockstep SYSTEM PROGRAM
start_lockstep() {
  local node join=()
  for node in 1 2 3; do
    server=$2 serve "$1$node" "${join[@]}"
    await_ready "$1$node"
    join=(-join "127.0.0.1:${raft[${1}1]}")
  done
}

# start_contenders SYSTEM...: starts those that do not run yet.
start_contenders() {
  local system
  for system in "${@/go-driver/concurrent}"; do
    [[ -z ${pid_of[${system}1]:-} ]] || continue
    case $system in
      postgres)
        start_postgres 0
        figure postgres "$("$postgres_bin/postgres" --version)"
        ;;
      previous*) start_lockstep "$system" "$previous" ;;
      *) start_lockstep "$system" "$bin/lockstepd" ;;
    esac
    [[ $system != *concurrent ]] ||
      curl -sf -m 30 -o /dev/null "127.0.0.1:${http[${system}1]}/settings" -d '{"concurrent_transactions":true}' ||
      die "cannot turn on concurrent transactions in the cluster '$system'"
  done
}

# node_of SYSTEM leader|follower: prints the name of such a node. An election may have moved the leader.
node_of() {
  local node
  for node in "$1"{1,2,3}; do
    if [[ $(status_of "$node" store.raft.state) == "\"${2^}\"" ]]; then
      printf '%s' "$node"
      return
    fi
  done
  die "the cluster '$1' has no $2"
}

# run_client SYSTEM leader|follower ARGUMENT...: runs tests/bench/transfers, and leaves its results for `field`.
run_client() {
  local node url=${postgres_url:-} driver=libsql
  if [[ $1 == *go-driver ]]; then
    driver=lockstep
    set -- "${1/go-driver/concurrent}" "${@:2}"
  fi
  if [[ $1 != postgres ]]; then
    node=$(node_of "$1" "$2")
    url=http://127.0.0.1:${http[$node]}
  fi
  "$work/transfers" -url "$url" -driver "$driver" -duration "${write_seconds}s" \
    -server-pids "${pid_of[${1}1]} ${pid_of[${1}2]} ${pid_of[${1}3]}" "${@:3}" >"$work/bench.json" ||
    die "the client failed on the cluster '$1'"
}

sample_transfers() {
  local key
  run_client "$1" leader -lone "${@:2}"
  for key in "${transfer_keys[@]}"; do sample "$1" "$key" "$(field "$key")"; done
}

# measure_transfers TITLE FLAG... WORKLOAD: measures the array `contenders`, prints their figures and fills `medians`.
measure_transfers() {
  local system key value
  start_contenders "${contenders[@]}"
  in_turns contenders sample_transfers "${@:2}"
  for system in "${contenders[@]}"; do
    for key in "${transfer_keys[@]}"; do
      take_median "$system" "$key"
      medians[$system $key]=$value
    done
    figure postgres "$1, $system: $(rounded "${medians[$system per_second]}") commits/s, \
$(calc "${medians[$system retry_percent]}") % retries, fairness $(calc "${medians[$system fairness]}" 2), \
lone write p50 $(calc "${medians[$system lone_p50_us]} / 1000") ms, \
CPU per commit $(calc "${medians[$system server_cpu_us]}" 0) us in the servers and \
$(calc "${medians[$system client_cpu_us]}" 0) us in the client"
  done
}

# ratio TITLE KEY SYSTEM OTHER [>=|<= LIMIT]: prints the median of SYSTEM divided by that of OTHER.
ratio() {
  local quotient="${medians[$3 $2]} / ${medians[$4 $2]}" target=()
  (($# == 4)) || target=("$5 $6 x" "$(verdict "$quotient $5 $6")")
  figure postgres "$1: $3 is $(calc "$quotient" 2) x $4" "${target[@]}"
}

# many_clients PAUSE TARGET: TARGET is for libsql-client-go. Leaves the title of its lines in `title`.
many_clients() {
  local contenders=(go-driver concurrent default postgres)
  title="64 clients, pause $1"
  [[ -z $previous ]] || contenders+=(previous)
  measure_transfers "$title" -clients 64 -pause "$1" transfers
  ratio "$title, commits/s" per_second go-driver postgres '>=' 0.8
  ratio "$title, client CPU per commit" client_cpu_us go-driver concurrent '<=' 0.5
  ratio "$title, commits/s" per_second concurrent postgres '>=' "$2"
  ratio "$title, commits/s" per_second default postgres
  [[ -z $previous ]] || ratio "$title, commits/s" per_second default previous '>=' 0.9
  ratio "$title, lone write p50" lone_p50_us concurrent postgres '<=' 5
  ratio "$title, lone write p50" lone_p50_us default postgres
  ratio "$title, server CPU per commit" server_cpu_us concurrent postgres
}

postgres_row_1ms() {
  local title
  many_clients 1ms 0.6
}

postgres_row_5ms() {
  local title retries
  many_clients 5ms 0.7
  retries=${medians[concurrent retry_percent]}
  figure postgres "$title, retries: concurrent has $(calc "$retries" 2) %" "< 2 %" "$(verdict "$retries < 2")"
}

postgres_row_hot() {
  local system fairness title="16 clients, pause 1ms, 20 accounts" contenders=(concurrent default postgres)
  [[ -z $previous ]] || contenders+=(previous previous-concurrent)
  measure_transfers "$title" -clients 16 -pause 1ms -accounts 20 transfers
  [[ -z $previous ]] || ratio "$title, commits/s" per_second concurrent previous-concurrent
  for system in concurrent default; do
    ratio "$title, commits/s" per_second $system postgres
    [[ -z $previous ]] || ratio "$title, commits/s" per_second $system previous '>=' 0.9
    fairness=${medians[$system fairness]}
    figure postgres "$title, commits of the slowest client: $system has $(calc "$fairness" 2) x the mean" \
      ">= 0.5 x" "$(verdict "$fairness >= 0.5")"
  done
}

postgres_row_orders() {
  local system retries title="orders, 64 clients, pause 5ms" contenders=(go-driver postgres)
  [[ -z $previous ]] || contenders+=(previous-go-driver)
  measure_transfers "$title" -clients 64 -pause 5ms orders
  ratio "$title, commits/s" per_second go-driver postgres '>=' 0.6
  [[ -z $previous ]] || ratio "$title, commits/s" per_second go-driver previous-go-driver
  for system in "${contenders[@]}"; do
    retries=${medians[$system retry_percent]}
    figure postgres "$title, conflicts: $system has $(calc "100 * $retries / (100 + $retries)") % of its attempts"
  done
}

postgres_row_concurrent() {
  local pause system title contenders=(go-driver previous-go-driver concurrent previous-concurrent)
  for pause in 5ms 1ms; do
    title="64 clients, pause $pause"
    measure_transfers "$title" -clients 64 -pause $pause transfers
    for system in go-driver concurrent; do
      ratio "$title, commits/s" per_second $system previous-$system '>=' 0.9
    done
  done
}

# run_bench SYSTEM leader|follower CONNECTIONS OPTION...: like run_client, with lockstep-bench.
run_bench() {
  local node
  node=$(node_of "$1" "$2")
  load "$node" "${@:3}" >"$work/bench.json"
}

# sample_field SYSTEM KEY RUNNER ARGUMENT...
sample_field() {
  "$3" "$1" "${@:4}"
  sample "$1" "$2" "$(field "$2")"
}

# beside_previous TITLE per_second|p50_us RUNNER ARGUMENT...: the default mode may be 10 % worse.
beside_previous() {
  local system value contenders=(default previous) target=('>=' 0.9)
  [[ $2 == per_second ]] || target=('<=' 1.1)
  in_turns contenders sample_field "${@:2}"
  for system in "${contenders[@]}"; do
    take_median "$system" "$2"
    medians[$system $2]=$value
  done
  ratio "$1 ($(rounded "${medians[default $2]}") against $(rounded "${medians[previous $2]}"))" "$2" default previous \
    "${target[@]}"
}

# default_mode leader|follower
default_mode() {
  start_contenders default previous
  beside_previous "$1, transfers/s of one client" per_second run_client "$1" transfers
  beside_previous "$1, plain writes/s of one client" per_second run_bench "$1" 1
  beside_previous "$1, plain writes/s of 64 clients" per_second run_bench "$1" 64
  beside_previous "$1, p50 in us of a Hrana batch of 1,000 inserts" p50_us run_client "$1" batch
  beside_previous "$1, p50 in us of 1,000 inserts in /db/execute" p50_us run_bench "$1" 1 --statements 1000
}
postgres_row_leader() { default_mode leader; }
postgres_row_follower() { default_mode follower; }

row_postgres() {
  local each
  command -v go >/dev/null || die "the case postgres needs Go"
  CGO_ENABLED=0 go build -C tests/bench/transfers -buildvcs=false -o "$work/transfers" . || die "cannot build tests/bench/transfers"
  for each in ${postgres_rows//,/ }; do "postgres_row_$each"; done
  [[ -z ${pid_of[postgres1]:-} ]] || stop_postgres
}
