#!/bin/bash
# The SQL tables of `ci/measure peers`: everyday and maintenance SQL, one request at a time. The table of orders has
# 3,000 rows for each of --megabytes.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and its other parts.

# numbers COUNT: the beginning of a statement that may select from the numbers i of n.
numbers() { printf 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %s)' "$1"; }

# timed SYSTEM ENDPOINT SQL...: sends the statements in one request, and sets `took_ms`. An SQL text that starts with
# a bracket is a statement with parameters, as JSON.
timed() {
  local system=$1 path="$2?timeout=10m" statement body='' status seconds
  shift 2
  (($# == 1)) || path+='&transaction'
  for statement in "$@"; do [[ $statement == '['* ]] && body+=,$statement || body+=,\"$statement\"; done
  read -r status seconds < <(curl -s -m 600 -o "$work/response" -w '%{http_code} %{time_total}\n' \
    -H 'Content-Type: application/json' -H 'Expect:' "127.0.0.1:${http[${system}1]}/db/$path" -d "[${body#,}]")
  if [[ $status != 200 ]] || grep -q '"error"' "$work/response"; then
    die "$system answers ${1:0:80} with status $status: $(head -c 200 "$work/response")"
  fi
  took_ms=$(calc "1000 * $seconds" 2)
}

# Waits until the servers use little CPU, so that no system pays for the checkpoints or the followers of another.
await_quiet() {
  local before now=0 tries pid
  for ((tries = 0; tries < 300; tries++)); do
    before=$now
    now=$(for pid in "${pid_of[@]}"; do cat "/proc/$pid/stat"; done | awk '{ sum += $14 + $15 } END { print sum }')
    ((now - before > 1)) || return 0
    sleep 0.1
  done
}

# sample_sql SYSTEM KEY ENDPOINT SQL...: a query runs once to warm up, directly before each timed run, because some
# virtual machines evict cached pages although memory is free.
sample_sql() {
  local before writer='execute\|loop' # An idle event loop runs the writer's jobs itself.
  await_quiet
  before=$(thread_nanoseconds "${1}1" "$writer")
  [[ $3 != query ]] || timed "$1" "${@:3}"
  timed "$1" "${@:3}"
  sample "$1" "$2" "$took_ms"
  [[ $1 == rqlite ]] || sample "$1" "$2-cpu" $((($(thread_nanoseconds "${1}1" "$writer") - before) / 1000000 + 1))
}

print_speed() { print_row sql_systems "$@"; }

# compare_speed TITLE ROUNDS ENDPOINT SQL...
compare_speed() {
  local rounds=$(($2 < rounds ? $2 : rounds))
  in_turns sql_systems sample_sql "$1" "${@:3}"
  print_speed "$1" "$1"
}

# write_in_turns KEY SQL...: each system runs the statements once.
write_in_turns() {
  local system
  for system in "${sql_systems[@]}"; do sample_sql "$system" "$1" execute "${@:2}"; done
}

create_orders() {
  local system rows=$((3000 * megabytes))
  for system in "${sql_systems[@]}"; do timed "$system" execute 'DROP TABLE IF EXISTS o' 'DROP TABLE IF EXISTS f'; done
  write_in_turns insert 'CREATE TABLE o(id INTEGER PRIMARY KEY, c INT, s TEXT, p REAL, j TEXT)' \
    "$(numbers "$rows") INSERT INTO o SELECT i, i * 7919 % 50000, 'order ' || (i * 31 % 100003) || ' of item ' || \
(i % 977), i % 1000 / 7.0, json_object('k', i % 13) FROM n"
  write_in_turns index 'CREATE INDEX oc ON o(c)'
  write_in_turns fts 'CREATE VIRTUAL TABLE f USING fts5(s)' "INSERT INTO f SELECT s FROM o LIMIT $((rows / 6))"
}

change_orders() {
  write_in_turns update 'UPDATE o SET p = p + 1'
  write_in_turns column 'ALTER TABLE o ADD COLUMN u TEXT' "UPDATE o SET u = upper(replace(s, ' ', '_'))"
  write_in_turns rebuild 'CREATE TABLE o2(id INTEGER PRIMARY KEY, c INT NOT NULL, s TEXT, p REAL, j TEXT, u TEXT)' \
    'INSERT INTO o2 SELECT * FROM o' 'DROP TABLE o' 'ALTER TABLE o2 RENAME TO o' 'CREATE INDEX oc ON o(c, s)'
  write_in_turns delete 'DELETE FROM o WHERE id % 2 = 0'
  write_in_turns vacuum VACUUM
}

# compare_large_writes WHERE: each round starts from new orders.
compare_large_writes() {
  local round
  for ((round = 0; round < (rounds < 3 ? rounds : 3); round++)); do
    create_orders
    change_orders
  done
  print_speed "Bulk insert of the orders, $1" insert
  print_speed "\`CREATE INDEX\`, $1" index
  print_speed "FTS5 indexing of a sixth of the orders, $1" fts
  print_speed "\`UPDATE\` of every order, $1" update
  print_speed "Add and fill a column, $1" column
  print_speed "Table rebuild, as in a migration, $1" rebuild
  print_speed "\`DELETE\` of half the orders, $1" delete
  print_speed "\`VACUUM\`, $1" vacuum
}

compare_queries() {
  local system i inserts=()
  printf '| SQL | Lockstep (ms) | rqlite (ms) | Speed-up |%s\n' "${previous:+ Previous (ms) | Speed-up |}"
  printf '|---|--:|--:|--:|%s\n' "${previous:+--:|--:|}"
  start_systems 1
  create_orders
  # shellcheck disable=SC2034  # The table of large writes takes its own samples of create_orders.
  samples=()
  for system in "${sql_systems[@]}"; do
    timed "$system" execute 'CREATE TABLE c(id INTEGER PRIMARY KEY, n TEXT)' 'CREATE TABLE b(a INT, t TEXT)' \
      "$(numbers 50000) INSERT INTO c SELECT i - 1, 'name' || i FROM n"
  done
  for ((i = 0; i < 1000; i++)); do inserts+=("[\"INSERT INTO b VALUES(?, ?)\", $i, \"text $i\"]"); done
  compare_speed "Batch of 1,000 inserts" 5 execute "${inserts[@]}"
  compare_speed "\`GROUP BY\` over all orders" 3 query 'SELECT c % 100, sum(p), count(*) FROM o GROUP BY 1'
  compare_speed "\`LIKE\` scan" 5 query "SELECT count(*) FROM o WHERE s LIKE '%item 97%'"
  compare_speed "JSON scan" 3 query "SELECT sum(j->>'k') FROM o"
  compare_speed "Join of 2 % of the orders by index" 5 query \
    'SELECT n, sum(p) FROM c JOIN o ON o.c = c.id WHERE c.id < 1000 GROUP BY n'
  compare_speed "Result of 200,000 rows" 3 query 'SELECT * FROM o LIMIT 200000'
  compare_speed "Page of 100 rows" 5 query 'SELECT * FROM o WHERE id > 5000 LIMIT 100'
  compare_speed "FTS5 search" 5 query "SELECT rowid FROM f WHERE f MATCH 'item 97' ORDER BY rank LIMIT 10"
}

compare_sql() {
  printf '| SQL | Lockstep (ms) | rqlite (ms) | Speed-up |%s\n' "${previous:+ Previous (ms) | Speed-up |}"
  printf '|---|--:|--:|--:|%s\n' "${previous:+--:|--:|}"
  start_systems 1
  compare_large_writes "one node"
  print_speed "The writer's CPU time for that bulk insert" insert-cpu
  print_speed "The writer's CPU time for that \`UPDATE\`" update-cpu
  print_speed "The writer's CPU time for that rebuild" rebuild-cpu
  print_speed "The writer's CPU time for that \`VACUUM\`" vacuum-cpu
  start_systems 3
  compare_large_writes "three nodes"
}
