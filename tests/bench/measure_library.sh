#!/bin/bash
# The case `library` of ci/measure: programs under `lockstep run` on three nodes, and on the PostgreSQL cluster of
# postgres_cluster.sh. Source after measure_postgres.sh and measure_distance.sh.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and measure_lib.sh.

row_library() {
  local part trips
  { ruby -ractive_record -rsqlite3 -rpg -e '' && php --ri pdo_sqlite && php --ri pdo_pgsql &&
    /usr/bin/python3 -c 'import django, psycopg2'; } >/dev/null 2>&1 || ci/setup postgres >&2
  for part in library_trips library_times library_blog; do
    $part
    stop_postgres
    stop_all
    rm -rf "${work:?}"/*
  done
}

# application_script NAME ARGUMENT...: runs a script of tests/bench/applications on the leader a and the follower b.
application_script() {
  python3 -B "tests/bench/applications/$1" "$bin/lockstep" "${http[b]}" "${http[a]}" "${http[postgres1]}" "${@:2}" ||
    die "$1 failed"
  [[ $(status_of a store.raft.state) == '"Leader"' ]] || die "the leader changed during the measurement; run it again"
}

has_three_voters() { [[ $(curl -sf -m 5 "127.0.0.1:${http[a]}/nodes" | grep -o '"voter": *true' | wc -l) == 3 ]]; }

load_applications() {
  wait_for 60 has_three_voters || die "the cluster does not have three voters"
  "$bin/lockstep" -p "${http[a]}" <tests/bench/applications/schema.sql >/dev/null
  sed 's/INTEGER PRIMARY KEY/SERIAL PRIMARY KEY/; s/BLOB/BYTEA/; s/^ANALYZE/VACUUM ANALYZE/' tests/bench/applications/schema.sql |
    "$postgres_bin/psql" -Xq -v ON_ERROR_STOP=1 "$postgres_url"
}

# Sets `trips`. The round trip must be longer than any statement takes to begin its response.
library_trips() {
  local delay=30 name
  serve_far a $delay && await_ready a
  for name in b c; do serve_far $name $delay -join "127.0.0.1:${relay[a]}" && await_ready $name; done
  start_postgres $delay
  load_applications
  reserve_ports 3
  trips=$(application_script count_trips.py $delay "$port")
}

library_times() {
  serve_three
  start_postgres 0
  load_applications
  application_script compare_times.py <(printf '%s' "$trips") "$rounds"
  application_script growth.py "${pid_of[a]}" "${pid_of[b]}" "${pid_of[c]}"
}

library_blog() {
  local nodes
  start_contenders default postgres
  nodes=127.0.0.1:${http[default1]},127.0.0.1:${http[default2]},127.0.0.1:${http[default3]}
  "$bin/lockstep" -p "${http[default1]}" <tests/bench/library/blog.sql >/dev/null
  "$postgres_bin/psql" -Xq -v ON_ERROR_STOP=1 "$postgres_url" <tests/bench/library/blog.sql
  execute default1 "[\"CREATE TABLE events AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 1000000) \
SELECT i AS id, hex(randomblob(50)) AS note FROM n\"]"
  # Each round has ten loads.
  PGHOST=127.0.0.1 PGPORT=${http[postgres1]} PGUSER=postgres PGSSLMODE=disable \
    "$bin/lockstep" run --database "$work/blog.db=$nodes" -- \
    python3 -B tests/bench/library/compare.py "$work/blog.db" "$nodes" "$rounds" "$(calc "$write_seconds / 6" 2)" ||
    die "the benchmark of the library failed"
}
