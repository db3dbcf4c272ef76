#!/bin/bash
# The case `peers` of ci/measure: Lockstep, rqlite, etcd and optionally an earlier Lockstep under the same load, all with
# default flags. They take turns in every round, and each figure is the median of the rounds. Source after
# measure_lib.sh and measure_writes.sh.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and measure_lib.sh.

source ci/lib/debian_program.sh
source tests/bench/measure_peers_sql.sh

systems=() sql_systems=()
declare -A server_of=() samples=() pid_of

etcd_leads() {
  curl -s -m 2 -d '{}' "127.0.0.1:${http[$1]}/v3/maintenance/status" | grep -Eq '"member_id":"([0-9]+)".*"leader":"\1"'
}

# Gives the leader the name etcd1. $1 is the number of nodes.
name_etcd_leader() {
  local node port pid
  for ((node = 1; node <= $1; node++)); do
    etcd_leads "etcd$node" || continue
    port=${http[etcd$node]} pid=${pid_of[etcd$node]}
    http[etcd$node]=${http[etcd1]} pid_of[etcd$node]=${pid_of[etcd1]}
    http[etcd1]=$port pid_of[etcd1]=$pid
    return
  done
  return 1
}

start_etcd() {
  local node members=''
  for ((node = 1; node <= $1; node++)); do
    pick_port && http[etcd$node]=$port
    pick_port && raft[etcd$node]=$port
    members+=,etcd$node=http://127.0.0.1:$port
  done
  for node in $(seq -f 'etcd%g' "$1"); do
    "${server_of[etcd]}" --name "$node" --data-dir "$work/$node" --initial-cluster "${members#,}" \
      --{listen,advertise}-client-urls="http://127.0.0.1:${http[$node]}" \
      --{listen,initial-advertise}-peer-urls="http://127.0.0.1:${raft[$node]}" >>"$work/$node.log" 2>&1 &
    pid_of[$node]=$!
  done
  wait_for 30 name_etcd_leader "$1" || die "etcd elects no leader: $(tail -n 3 "$work/etcd1.log")"
}

# start_systems COUNT: starts clusters of that size. The leader of each is named after its system, such as rqlite1.
start_systems() {
  local system node join
  stop_all
  rm -rf "${work:?}"/*
  for system in "${sql_systems[@]}"; do
    join=()
    for ((node = 1; node <= $1; node++)); do
      server=${server_of[$system]} serve "$system$node" "${join[@]}"
      await_ready "$system$node"
      join=(-join "127.0.0.1:${raft[${system}1]}")
    done
  done
  [[ -z ${server_of[etcd]:-} ]] || start_etcd "$1"
  for system in "${systems[@]}"; do [[ -z ${server_of[$system]:-} ]] || run_load "$system" 64; done
}

# in_turns LIST COMMAND...: in each round, runs COMMAND with each system of the array LIST as its first argument.
in_turns() {
  local -n those=$1
  local round system
  for ((round = 0; round < rounds; round++)); do
    for system in "${those[@]}"; do "$2" "$system" "${@:3}"; done
  done
}
sample() { samples[$1 $2]+=$3$'\n'; }
# take_median SYSTEM KEY: sets `value`, to nothing if there are no samples, and forgets the samples.
take_median() {
  value=${samples[$1 $2]:+$(printf '%s' "${samples[$1 $2]}" | median)}
  samples[$1 $2]=''
}
rounded() { calc "$1" "$(calc "($1) < 100" 0)"; }

# two_digits EXPRESSION: its value with two significant digits, such as 0.90, 4.0 or 24,000.
two_digits() {
  awk "BEGIN { split(sprintf(\"%.1e\", $1), parts, \"e\"); power = parts[2] + 0
    printf \"%.\" (power < 1 ? 1 - power : 0) \"f\", parts[1] * 10 ^ power }" |
    sed -E ':group; s/^([0-9]+)([0-9]{3})/\1,\2/; t group'
}

# print_row LIST TITLE KEY: prints a table row of Lockstep's figure, and that of each other system in the array LIST
# with Lockstep's speed-up. The figure is a rate if TITLE ends with "/s)", and otherwise a cost.
print_row() {
  local -n columns=$1
  local system ours value speed_up
  take_median lockstep "$3"
  ours=$value
  printf '| %s | %s |' "$2" "$(two_digits "$ours")"
  for system in "${columns[@]:1}"; do
    take_median "$system" "$3"
    if [[ $2 == *'/s)' ]]; then speed_up="$ours / $value"; else speed_up="$value / $ours"; fi
    printf ' %s | %s |' "${value:+$(two_digits "$value")}" "${value:+$(two_digits "$speed_up")}"
  done
  printf '\n'
}
compare() { print_row systems "$@"; }

# run_load SYSTEM CONNECTIONS OPTION...: leaves the results for `field`.
run_load() {
  local api=()
  [[ $1 != etcd ]] || api=(--etcd)
  load "${1}1" "${@:2}" "${api[@]}" >"$work/bench.json"
}
sample_rate() { run_load "$@" && sample "$1" rate "$(field per_second)"; }
sample_one_writer() {
  run_load "$1" 1
  sample "$1" p50 "$(field p50_us)"
  sample "$1" p99 "$(field p99_us)"
}

# thread_nanoseconds NODE PATTERN: the CPU time of its threads whose names match.
thread_nanoseconds() {
  local task
  for task in "/proc/${pid_of[$1]}"/task/*; do
    ! grep -qsx "$2" "$task/comm" || cat "$task/schedstat"
  done | awk '{ sum += $1 } END { printf "%.0f", sum }'
}
sample_point_reads() {
  local all raft_thread
  all=$(thread_nanoseconds "${1}1" '.*') raft_thread=$(thread_nanoseconds "${1}1" loop)
  sample_rate "$1" 64 --work read --level none
  sample "$1" cpu "$(field server_cpu_us)"
  [[ $1 != lockstep && $1 != previous ]] || sample "$1" share \
    "$(calc "100 * ($(thread_nanoseconds "${1}1" loop) - $raft_thread) / ($(thread_nanoseconds "${1}1" '.*') - $all)")"
}

create_items() {
  timed "$1" execute 'CREATE TABLE items(id INTEGER PRIMARY KEY, owner INT, name, email, price REAL, created, state, note)' \
    "$(numbers 1200) INSERT INTO items SELECT i, i * 7, 'name of ' || i, 'user' || i || '@example.com', i / 4.0, \
'2026-01-01 10:00:00.123456', 'active', 'a note of some length about item ' || i FROM n"
}
# sample_pages SYSTEM ROWS OPTION...
sample_pages() {
  local before
  before=$(thread_nanoseconds "${1}1" loop)
  sample_rate "$1" 64 --work read --sql "SELECT * FROM items WHERE id >= ? LIMIT $2" "${@:3}"
  [[ $1 == rqlite ]] ||
    sample "$1" "raft_thread" "$(calc "($(thread_nanoseconds "${1}1" loop) - $before) / 1000 / $(field requests)")"
}

# A node with two CPUs uses no I/O thread for small requests unless it is told to.
compare_with_io_thread() {
  local system size own_systems=(lockstep ${previous:+previous})
  for system in "${own_systems[@]}"; do
    stop "${system}1" TERM
    server=${server_of[$system]} serve "${system}1" -http-threads 1
    await_ready "${system}1"
  done
  in_turns own_systems sample_point_reads
  compare "The same readers with \`-http-threads 1\` (reads/s)" rate
  compare "Server CPU time for a read with that flag (µs)" cpu
  compare "The Raft thread's share of that time (%)" share
  for system in "${sql_systems[@]}"; do create_items "$system"; done
  for size in 20 100; do
    in_turns sql_systems sample_pages $size
    compare "64 readers of pages of $size rows, with that flag (pages/s)" rate
    compare "The Raft thread's time for such a page (µs)" raft_thread
  done
  in_turns own_systems sample_pages 100 --hrana
  compare "The pages of 100 rows through Hrana (pages/s)" rate
  compare "The Raft thread's time for such a page (µs)" raft_thread
}

# Every round starts from the same 100,000 keys.
sample_random_keys() {
  timed "$1" execute 'DROP TABLE IF EXISTS tokens' 'CREATE TABLE tokens(id INTEGER PRIMARY KEY, token TEXT UNIQUE)' \
    "$(numbers 100000) INSERT INTO tokens(token) SELECT printf('%08X%024X', i * 2654435761 % 4294967296, i) FROM n"
  sample_rate "$1" 64 --sql 'INSERT INTO tokens(token) VALUES(hex(randomblob(16)))'
}

# takes_write NODE CURL_OPTION...
takes_write() {
  curl -s -m 1 "${@:2}" "127.0.0.1:${http[$1]}/db/execute" -d '["INSERT INTO lockstep_bench(value) VALUES(1)"]' |
    grep -q rows_affected
}

# sample_failover SYSTEM CURL_OPTION...: kills the leader, waits for a write through another node, and restarts the old
# leader.
sample_failover() {
  local node leader='' survivor='' began
  for node in "$1"{1,2,3}; do
    await_ready "$node"
    if [[ $(status_of "$node" store.raft.state) == *Leader* ]]; then leader=$node; else survivor=$node; fi
  done
  [[ -n $leader ]] || die "$1 has no leader"
  began=$(now_us)
  stop "$leader" KILL
  until takes_write "$survivor" "${@:2}"; do
    (($(now_us) - began < 30000000)) || die "$1 takes no write 30 s after its leader was killed"
    sleep 0.01
  done
  sample "$1" failover $((($(now_us) - began) / 1000))
  server=${server_of[$1]} serve "$leader"
  await_ready "$leader"
}

compare_requests() {
  local system
  printf '| Work | Lockstep | rqlite | Speed-up | etcd | Speed-up |%s\n' "${previous:+ Previous | Speed-up |}"
  printf '|---|--:|--:|--:|--:|--:|%s\n' "${previous:+--:|--:|}"
  start_systems 1
  in_turns systems sample_rate 64
  compare "64 writers, one node (writes/s)" rate
  in_turns systems sample_one_writer
  compare "One writer, one node (p50, µs)" p50
  compare "One writer, one node (p99, µs)" p99
  in_turns systems sample_point_reads
  compare "64 point readers at level none (reads/s)" rate
  compare "Server CPU time for such a read (µs)" cpu
  compare "The Raft thread's share of that time (%)" share
  compare_with_io_thread
  start_systems 3
  in_turns systems sample_rate 64
  compare "64 writers, three nodes (writes/s)" rate
  in_turns systems sample_one_writer
  compare "One writer, three nodes (p50, µs)" p50
  compare "One writer, three nodes (p99, µs)" p99
  for system in "${systems[@]}"; do sample "$system" memory "$(mib "$(anonymous "${system}1")")"; done
  compare "Anonymous memory of the leader after that load (MiB)" memory
  in_turns sql_systems sample_random_keys
  compare "64 writers of random unique keys, three nodes (writes/s)" rate
  in_turns sql_systems sample_rate 64 --work mixed --rows $((2000 * megabytes))
  compare "64 clients read and update a table larger than the page cache, three nodes (requests/s)" rate
  in_turns sql_systems sample_failover
  compare "Writes resume after kill -9 of the leader (ms)" failover
}

# publish NAME COMMAND: prints the table that COMMAND prints, and keeps it in --folder as NAME.md. With --update-page,
# it also replaces the table of that name in the manual, without the rows on single threads. The point reads of the
# case aged are left out too, because the cause of rqlite's low rates there is not known.
publish() {
  local table=$folder/$1.md printer
  exec 3> >(tee "$table")
  printer=$!
  "$2" >&3 3>&-
  exec 3>&-
  stop_all
  wait "$printer"
  echo
  [[ -z $update_page ]] || grep -vE "^\| The (Raft thread|writer)'s " "$table" |
    sed -i -e "/^<!-- $1 -->\$/,/^<!-- end -->\$/{//!d}" -e "/^<!-- $1 -->\$/r /dev/stdin" docs/testing/benchmarks.md
}

row_peers() {
  local rounds=$((rounds < 5 ? rounds : 5)) write_seconds=$((write_seconds < 2 ? write_seconds : 2))
  [[ -x $rqlite ]] || die "the case peers needs --rqlite FILE, the path of an rqlited binary"
  [[ -z $previous || -x $previous ]] || die "--previous $previous is not a program"
  sql_systems=(lockstep rqlite ${previous:+previous})
  systems=(lockstep rqlite etcd ${previous:+previous})
  server_of=([lockstep]=$bin/lockstepd [rqlite]=$rqlite [previous]=$previous)
  publish queries compare_queries
  [[ $chosen_rows != queries ]] || return 0
  server_of[etcd]=$(debian_program usr/bin/etcd etcd-server)
  publish requests compare_requests
  publish large-writes compare_sql
}
