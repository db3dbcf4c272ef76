#!/bin/bash
# The case `rqlite` of ci/measure: Lockstep, rqlite and optionally an earlier Lockstep under the same load, all with
# default flags. They take turns in every round, and each figure is the median of the rounds. Source after
# measure_lib.sh and measure_writes.sh.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and measure_lib.sh.

systems=()
declare -A server_of=()

# start_systems COUNT: starts clusters of that size. The leaders are the nodes lockstep1, rqlite1 and previous1.
start_systems() {
  local system node join
  stop_all
  rm -rf "${work:?}"/*
  for system in "${systems[@]}"; do
    join=()
    for ((node = 1; node <= $1; node++)); do
      server=${server_of[$system]} serve "$system$node" "${join[@]}"
      await_ready "$system$node"
      join=(-join "127.0.0.1:${raft[${system}1]}")
    done
    bench "${system}1" --connections 64 --seconds 2 >/dev/null
  done
}

# compare TITLE COMMAND...: prints a table row. COMMAND gets a leader's name and prints one number.
compare() {
  local round system ours value
  local -A values=()
  for ((round = 0; round < rounds; round++)); do
    for system in "${systems[@]}"; do
      value=$("$2" "${system}1" "${@:3}")
      values[$system]+=$value$'\n'
    done
  done
  ours=$(printf '%s' "${values[lockstep]}" | median)
  printf '| %s | %.0f |' "$1" "$ours"
  for system in "${systems[@]:1}"; do
    value=$(printf '%s' "${values[$system]}" | median)
    printf ' %.0f | %s |' "$value" "$(calc "$ours / $value" 2)"
  done
  printf '\n'
}

# load_result NODE FIELD CONNECTIONS OPTION...
load_result() { load "$1" "${@:3}" >"$work/bench.json" && field "$2"; }

# rows_sql COUNT: the beginning of a statement that may select from the numbers i of n.
rows_sql() { printf 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %s)' "$1"; }

# Every round starts from the same 100,000 keys.
random_keys_per_second() {
  execute "$1" "[\"DROP TABLE IF EXISTS tokens\", \"CREATE TABLE tokens(id INTEGER PRIMARY KEY, token TEXT UNIQUE)\", \
\"$(rows_sql 100000) INSERT INTO tokens(token) SELECT printf('%08X%024X', i * 2654435761 % 4294967296, i) FROM n\"]"
  load_result "$1" per_second 64 --sql 'INSERT INTO tokens(token) VALUES(hex(randomblob(16)))'
}

create_orders() {
  local system
  for system in "${systems[@]}"; do
    execute "${system}1" "[\"CREATE TABLE orders(id INTEGER PRIMARY KEY, customer INTEGER)\", \
\"$(rows_sql 1000000) INSERT INTO orders SELECT i, i * 7919 % 50000 FROM n\"]"
  done
}

index_milliseconds() {
  local began
  execute "$1" '["DROP INDEX IF EXISTS by_customer"]'
  began=$(now_us)
  execute "$1" '["CREATE INDEX by_customer ON orders(customer)"]'
  calc "($(now_us) - $began) / 1000"
}

cpu_ticks() { awk '{ print $14 + $15 }' "/proc/${pid_of[$1]}/stat"; }

# The pauses let the followers finish.
follower_cpu_percent() {
  local follower=${1%1}2 leader_before follower_before
  execute "$1" '["DROP INDEX IF EXISTS by_customer"]'
  sleep 1
  leader_before=$(cpu_ticks "$1") follower_before=$(cpu_ticks "$follower")
  execute "$1" '["CREATE INDEX by_customer ON orders(customer)"]'
  sleep 1
  calc "100 * ($(cpu_ticks "$follower") - $follower_before) / ($(cpu_ticks "$1") - $leader_before)"
}

resident_mib() { mib "$(resident "$1")"; }

takes_write() {
  curl -s -m 1 "127.0.0.1:${http[$1]}/db/execute" -d '["UPDATE orders SET customer = 1 - customer WHERE id = 1"]' |
    grep -q rows_affected
}

# failover_milliseconds SYSTEM: kills the leader, waits for a write through another node, and restarts the old leader.
# The time is in `failover_ms`.
failover_milliseconds() {
  local node leader='' survivor='' began
  for node in "$1"{1,2,3}; do
    await_ready "$node"
    if [[ $(status_of "$node" store.raft.state) == *Leader* ]]; then leader=$node; else survivor=$node; fi
  done
  [[ -n $leader ]] || die "$1 has no leader"
  began=$(now_us)
  stop "$leader" KILL
  until takes_write "$survivor"; do
    (($(now_us) - began < 30000000)) || die "$1 takes no write 30 s after its leader was killed"
    sleep 0.01
  done
  failover_ms=$((($(now_us) - began) / 1000))
  server=${server_of[$1]} serve "$leader"
  await_ready "$leader"
}

# A failover restarts nodes, so it cannot run in the subshell of `compare`: its times wait in files.
next_failover() { head -n 1 "$work/$1.failovers" && sed -i 1d "$work/$1.failovers"; }

compare_failovers() {
  local round system
  for ((round = 0; round < rounds; round++)); do
    for system in "${systems[@]}"; do
      failover_milliseconds "$system"
      echo "$failover_ms" >>"$work/${system}1.failovers"
    done
  done
  compare "Writes resume after kill -9 of the leader (ms)" next_failover
}

row_rqlite() {
  local rounds=$((rounds < 5 ? rounds : 5)) write_seconds=$((write_seconds < 2 ? write_seconds : 2))
  [[ -x $rqlite ]] || die "the case rqlite needs --rqlite FILE, the path of an rqlited binary"
  [[ -z $previous || -x $previous ]] || die "--previous $previous is not a program"
  systems=(lockstep rqlite ${previous:+previous})
  server_of=([lockstep]=$bin/lockstepd [rqlite]=$rqlite [previous]=$previous)
  printf '| Work | Lockstep | rqlite | Ratio |%s\n' "${previous:+ Previous | Ratio |}"
  printf '|---|--:|--:|--:|%s\n' "${previous:+--:|--:|}"
  start_systems 1
  compare "64 writers, one node (writes/s)" load_result per_second 64
  compare "One writer, one node (p50, µs)" load_result p50_us 1
  compare "64 point readers at level none, one node (reads/s)" load_result per_second 64 --work read --level none
  create_orders
  compare "CREATE INDEX on 1 million rows, one node (ms)" index_milliseconds
  start_systems 3
  compare "64 writers, three nodes (writes/s)" load_result per_second 64
  compare "One writer, three nodes (p50, µs)" load_result p50_us 1
  compare "Resident memory of the leader after that load (MiB)" resident_mib
  compare "64 writers of random unique keys, three nodes (writes/s)" random_keys_per_second
  create_orders
  compare "A follower's CPU time for CREATE INDEX (% of the leader's)" follower_cpu_percent
  compare_failovers
}
