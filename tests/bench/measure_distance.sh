#!/bin/bash
# The cases `distance` and `joinfar` of ci/measure, which delay the links between the servers. Each client is beside
# the server that it talks to. Source after measure_postgres.sh and measure_join.sh.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and measure_lib.sh.
# shellcheck disable=SC2034  # lib.sh reads pid_of.

declare -A http raft pid_of relay=()

# start_relay NAME PORT ROUND_TRIP_MS: relay[NAME] becomes a port that leads to PORT with that round trip.
start_relay() {
  [[ -x $bin/lockstep-slow-link ]] || die "no lockstep-slow-link in $bin; run ci/build --all"
  pick_port && relay[$1]=$port
  "$bin/lockstep-slow-link" 1e10 "$(calc "$3 / 2" 3)" "$port" "$2" &
  pid_of[relay_$1]=$!
}

# serve_far NAME ROUND_TRIP_MS [FLAG...]: starts a node that its peers reach only through a relay.
serve_far() {
  pick_port && http[$1]=$port
  pick_port && raft[$1]=$port
  start_relay "$1" "${raft[$1]}" "$2"
  serve "$1" -raft-adv-addr "127.0.0.1:${relay[$1]}" "${@:3}"
}

# distance_at ROUND_TRIP_MS
distance_at() {
  local delay=$1 python=/usr/bin/python3 name line ours theirs
  local -x PYTHONPATH=clients/python${PYTHONPATH:+:$PYTHONPATH}
  serve_far a "$delay" && await_ready a
  for name in b c; do serve_far $name "$delay" -join "127.0.0.1:${relay[a]}" && await_ready $name; done
  serve_far d "$delay" -join "127.0.0.1:${relay[a]}" -raft-non-voter && await_ready d
  start_postgres "$delay"

  "$python" -B tests/bench/round_trips.py "127.0.0.1:${http[a]}" "127.0.0.1:${http[b]}" "127.0.0.1:${http[d]}" \
    "$postgres_url" "$(calc "$write_seconds / 3" 2)" >"$work/round_trips.txt" || die "round_trips.py failed"
  while read -r line; do figure distance "$delay ms, $line"; done <"$work/round_trips.txt"

  "$python" -B tests/bench/django_view.py "127.0.0.1:${http[a]}" "$postgres_url" "$rounds" "$(calc "$write_seconds / 2" 2)" \
    --read-level session --variant persistent >"$work/django.txt" || die "the Django view failed"
  read -r _ ours theirs <"$work/django.txt"
  figure distance "$delay ms, the Django view with session reads, beside the leader: p50 $(calc "$ours / 1000" 2) ms, \
$(calc "$ours / $theirs" 2) x PostgreSQL's $(calc "$theirs / 1000" 2) ms" "<= 1.3 x" "$(verdict "$ours <= 1.3 * $theirs")"
  [[ $(status_of a store.raft.state) == '"Leader"' ]] || die "the leader changed during the measurement; run it again"
  stop_postgres
}

row_distance() {
  local delay
  /usr/bin/python3 -c 'import django, psycopg2' 2>/dev/null || ci/setup postgres >&2
  for delay in 1 30; do
    distance_at $delay
    stop_all
    rm -rf "${work:?}"/*
  done
}

row_joinfar() {
  local delay=60 bytes began took
  serve_far a $delay && await_ready a
  fill a "$(rows_of "$megabytes")"
  # The log must not reach back to the beginning, or the new node is sent that.
  curl -sf -m 60 -o /dev/null -XPOST "127.0.0.1:${http[a]}/snapshot?trailing_logs=1" || die "no snapshot"
  bytes=$(stat -c %s "$work/a/db.sqlite")
  began=$(now_us)
  serve_far b $delay -join "127.0.0.1:${relay[a]}"
  wait_for 300 caught_up || die "the new node does not catch up: $(tail -n 3 "$work/b.log")"
  took=$(calc "($(now_us) - $began) / 1e6" 2)
  grep -q 'reopening the database with the snapshot' "$work/b.log" || die "it caught up without a snapshot"
  figure joinfar "$(calc "$bytes / 1e6" 0) MB at a round trip of $delay ms: $took s, $(calc "$bytes / 1e6 / $took" 0) MB/s"
}
