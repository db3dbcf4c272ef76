#!/bin/bash
# The case `rqlite` of ci/measure: Lockstep and rqlite under the same load, both with default flags. The two take
# turns in every round, and each figure is the median of the rounds. Source after measure_lib.sh and
# measure_writes.sh.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and measure_lib.sh.

# start_both COUNT: starts clusters of that size. The leaders are the nodes lockstep1 and rqlite1.
start_both() {
  local system server node join
  stop_all
  rm -rf "${work:?}"/*
  for system in lockstep rqlite; do
    server=$bin/lockstepd
    [[ $system == lockstep ]] || server=$rqlite
    join=()
    for ((node = 1; node <= $1; node++)); do
      server=$server serve "$system$node" "${join[@]}"
      await_ready "$system$node"
      join=(-join "127.0.0.1:${raft[${system}1]}")
    done
    bench "${system}1" --connections 64 --seconds 2 >/dev/null
  done
}

# compare TITLE COMMAND...: prints a table row. COMMAND gets a leader's name and prints one number.
compare() {
  local round ours=() theirs=() our_median their_median
  for ((round = 0; round < rounds; round++)); do
    ours+=("$("$2" lockstep1 "${@:3}")")
    theirs+=("$("$2" rqlite1 "${@:3}")")
  done
  our_median=$(printf '%s\n' "${ours[@]}" | median)
  their_median=$(printf '%s\n' "${theirs[@]}" | median)
  printf '| %s | %.0f | %.0f | %s |\n' "$1" "$our_median" "$their_median" "$(calc "$our_median / $their_median" 2)"
}

# load_result NODE FIELD CONNECTIONS OPTION...
load_result() { load "$1" "${@:3}" >"$work/bench.json" && field "$2"; }

index_milliseconds() {
  local began
  execute "$1" '["DROP INDEX IF EXISTS by_customer"]'
  began=$(now_us)
  execute "$1" '["CREATE INDEX by_customer ON orders(customer)"]'
  calc "($(now_us) - $began) / 1000"
}

resident_mib() { mib "$(resident "$1")"; }

row_rqlite() {
  local node rounds=$((rounds < 5 ? rounds : 5)) write_seconds=$((write_seconds < 2 ? write_seconds : 2))
  [[ -x $rqlite ]] || die "the case rqlite needs --rqlite FILE, the path of an rqlited binary"
  printf '| Work | Lockstep | rqlite | Ratio |\n|---|--:|--:|--:|\n'
  start_both 1
  compare "64 writers, one node (writes/s)" load_result per_second 64
  compare "One writer, one node (p50, µs)" load_result p50_us 1
  compare "64 point readers at level none, one node (reads/s)" load_result per_second 64 --work read --level none
  for node in lockstep1 rqlite1; do
    execute "$node" '["CREATE TABLE orders(id INTEGER PRIMARY KEY, customer INTEGER)"]'
    execute "$node" "[\"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000000) \
INSERT INTO orders SELECT i, i * 7919 % 50000 FROM n\"]"
  done
  compare "CREATE INDEX on 1 million rows, one node (ms)" index_milliseconds
  start_both 3
  compare "64 writers, three nodes (writes/s)" load_result per_second 64
  compare "One writer, three nodes (p50, µs)" load_result p50_us 1
  compare "Resident memory of the leader after that load (MiB)" resident_mib
}
