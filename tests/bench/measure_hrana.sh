#!/bin/bash
# The case `hrana` of ci/measure: the server's CPU time for one statement through Hrana, beside the same statement on
# rqlite's endpoints, on one node. The two take turns in every round. Source after the other files of tests/bench/.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and measure_lib.sh.
# shellcheck disable=SC2034  # take and median_of use arrays by name.

hrana_runs=0
hrana_read() { load a "$1" --work read --level linearizable "${@:2}"; }
hrana_insert() { load a "$@"; }
hrana_keyed_insert() { load a "$@" --keys "run$((++hrana_runs))"; }

# hrana_cost TITLE LOAD CONNECTIONS
hrana_cost() {
  local round ours theirs hrana=() plain=()
  for ((round = 0; round < rounds; round++)); do
    take plain server_cpu_us "$2" "$3"
    take hrana server_cpu_us "$2" "$3" --hrana
  done
  ours=$(median_of hrana) theirs=$(median_of plain)
  figure hrana "$1, connections $3: $(calc "$ours") us of server CPU through Hrana, $(calc "$theirs") us through /db/, \
$(calc "$ours / $theirs" 2) x" "<= 1.3 x" "$(verdict "$ours <= 1.3 * $theirs")"
}

row_hrana() {
  local connections
  serve a && await_ready a
  for connections in 1 64; do
    hrana_cost "linearizable point read" hrana_read "$connections"
    hrana_cost "insert" hrana_insert "$connections"
    hrana_cost "insert with a key" hrana_keyed_insert "$connections"
  done
}
