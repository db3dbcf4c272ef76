#!/bin/bash
# The case `library` of ci/measure: Active Record and PDO under `lockstep run` on three nodes, and on the PostgreSQL
# cluster of postgres_cluster.sh. Source after measure_postgres.sh.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and measure_lib.sh.

row_library() {
  local nodes
  { ruby -ractive_record -rsqlite3 -rpg -e '' && php --ri pdo_sqlite && php --ri pdo_pgsql; } >/dev/null 2>&1 ||
    ci/setup postgres >&2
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
  stop_postgres
}
