#!/bin/bash
# The case `aged` of ci/measure: Lockstep and rqlite with a database that has been in use. It has 300 tables, rows of
# 100 bytes to 100 KB, indexes that grew in random order, and in Lockstep 1,000 idempotency keys for each of
# --megabytes. Source after measure_peers.sh.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and its other parts.

aged_steps=20

# token NUMBER: an SQL expression for the unique token of an event. Consecutive numbers give scattered tokens.
token() { printf "printf('%%08X%%024X', %s * 2654435761 %% 4294967296, %s)" "$1" "$1"; }

# The other two of the 300 tables are the large ones.
create_small_tables() {
  local table statements=()
  for ((table = 1; table <= 298; table++)); do
    statements+=("CREATE TABLE t$table(id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, owner INT, n INT DEFAULT 0)"
      "CREATE INDEX t${table}_owner ON t$table(owner)"
      "$(numbers 100) INSERT INTO t$table(name, owner) SELECT 'name ' || (i * 37 % 101), i % 7 FROM n")
    ((table % 50 == 0 || table == 298)) || continue
    timed "$1" execute "${statements[@]}"
    statements=()
  done
}

# The tables grow in turns, so that their pages interleave. Each step also deletes a tenth of the documents and events
# of the step before, and later rows reuse their pages. Each doubling of size has a tenth of the documents.
grow_large_tables() {
  local step size='(100 + i * 31 % 97) << (i * 7919 % 1009 % 10)'
  local new_events=$((events / aged_steps)) new_documents=$((documents / aged_steps))
  timed "$1" execute \
    'CREATE TABLE events(id INTEGER PRIMARY KEY, token TEXT UNIQUE, account INT, amount INT, note TEXT)' \
    'CREATE INDEX events_account ON events(account)' \
    'CREATE TABLE documents(id INTEGER PRIMARY KEY, owner INT, body TEXT)' \
    'CREATE INDEX documents_owner ON documents(owner)'
  for ((step = 0; step < aged_steps; step++)); do
    timed "$1" execute \
      "DELETE FROM events WHERE id > $(((step - 1) * new_events)) AND id % 10 = 3" \
      "DELETE FROM documents WHERE id > $(((step - 1) * new_documents)) AND id % 10 = 3" \
      "$(numbers "$new_events") INSERT INTO events SELECT i, $(token i), i * 7919 % 50000, i % 1000, \
printf('%.*c', 20 + i * 31 % 100, 'n') FROM (SELECT i + $((step * new_events)) AS i FROM n)" \
      "$(numbers "$new_documents") INSERT INTO documents SELECT i, i * 31 % 1000, printf('%.*c', $size, 'd') \
FROM (SELECT i + $((step * new_documents)) AS i FROM n)"
  done
}

# Sets `stored_keys`. Each key comes from a real write. rqlite has no keys, and these writes add no rows.
store_keys() {
  bench lockstep1 --connections 256 --requests "$keys" --keys "$(key_prefix)" \
    --sql 'UPDATE t1 SET n = n + 1 WHERE id = ?' --rows 100 >/dev/null
  stored_keys=$(value_of lockstep1 'SELECT count(*) FROM sqlite_lockstep_keys')
  ((stored_keys > 0)) || die "Lockstep stores no keys after $keys keyed writes"
}
# A new prefix, which makes a key about as long as a UUID.
key_prefix() { printf 'aged-database-%s' "$(now_us)"; }

takes_snapshot() { curl -sf -m 120 -o /dev/null -XPOST "127.0.0.1:${http[$1]}/snapshot?trailing_logs=1"; }
has_last_table() { [[ -n $(value_of "$1" 'SELECT count(*) FROM lockstep_bench') ]]; }

# The followers join last and receive a snapshot, which is faster than growing three copies.
add_followers() {
  local node
  wait_for 120 takes_snapshot "${1}1" || die "$1 creates no snapshot: $(tail -n 3 "$work/${1}1.log")"
  timed "$1" execute 'CREATE TABLE lockstep_bench(id INTEGER PRIMARY KEY, value INTEGER)'
  for node in "$1"{2,3}; do
    server=${server_of[$1]} serve "$node" -join "127.0.0.1:${raft[${1}1]}"
    await_ready "$node"
    wait_for 120 has_last_table "$node" || die "$node does not catch up: $(tail -n 3 "$work/$node.log")"
  done
}

start_aged_systems() {
  local system began stored_keys
  began=$(now_ms)
  for system in "${sql_systems[@]}"; do
    server=${server_of[$system]} serve "${system}1"
    await_ready "${system}1"
    create_small_tables "$system"
    grow_large_tables "$system"
    [[ $system == rqlite ]] || store_keys
    add_followers "$system"
  done
  sync -f "$work"
  figure aged "$(calc "$(stat -c %s "$work/lockstep1/db.sqlite") / 1e6" 0) MB with $stored_keys keys in Lockstep, and \
$(calc "$(stat -c %s "$work/rqlite1/db.sqlite") / 1e6" 0) MB in rqlite, created in $((($(now_ms) - began) / 1000)) s" >&2
}

# compare_scan TITLE SQL: both systems must also return the same rows.
compare_scan() {
  local system rows=()
  in_turns sql_systems sample_sql "$1" query "$2"
  compare "$1 (ms)" "$1"
  for system in "${sql_systems[@]}"; do
    timed "$system" query "$2"
    rows+=("$(grep -o '"values":.*]]' "$work/response")")
  done
  [[ ${rows[0]} == "${rows[1]}" ]] || die "$2 returns ${rows[0]} in Lockstep, and ${rows[1]} in rqlite"
}

# aged_load SYSTEM CONNECTIONS OPTION...: every write has a new key, which rqlite ignores.
aged_load() {
  local keyed=()
  [[ " $* " == *' --work read '* ]] || keyed=(--keys "$(key_prefix)")
  run_load "$@" "${keyed[@]}"
}
# sample_aged_load SYSTEM KEY CONNECTIONS OPTION...
sample_aged_load() {
  local name
  await_quiet
  aged_load "$1" "${@:3}"
  for name in per_second p50_us p99_us; do sample "$1" "$2-$name" "$(field "$name")"; done
}
# run_aged_rounds KEY CONNECTIONS OPTION...: each system first runs the load once to warm up.
run_aged_rounds() {
  local system
  for system in "${sql_systems[@]}"; do aged_load "$system" "${@:2}"; done
  in_turns sql_systems sample_aged_load "$@"
}

compare_aged() {
  local insert="INSERT INTO events(token, account, amount, note) VALUES(hex(randomblob(16)), ?, 1, 'a new event')"
  printf '| Work | Lockstep | rqlite | Speed-up |\n|---|--:|--:|--:|\n'
  compare_scan "Scan of the documents" "SELECT count(*), sum(instr(body, 'needle')) FROM documents"
  compare_scan "Scan of the events" 'SELECT count(*), sum(amount), max(note) FROM events'
  compare_scan "A sixteenth of the events, in the order of their tokens" \
    "SELECT count(*), sum(amount) FROM events WHERE token < '1'"
  run_aged_rounds event 64 --work read --rows "$events" --sql "SELECT * FROM events WHERE token = $(token '?1')"
  compare "64 readers of an event by its token (reads/s)" event-per_second
  run_aged_rounds document 64 --work read --rows "$documents" --sql 'SELECT * FROM documents WHERE id = ?'
  compare "64 readers of a document (reads/s)" document-per_second
  run_aged_rounds writers 64 --rows 50000 --sql "$insert"
  compare "64 writers of an event (writes/s)" writers-per_second
  run_aged_rounds writer 1 --rows 50000 --sql "$insert"
  compare "One such writer (p50, µs)" writer-p50_us
  compare "One such writer (p99, µs)" writer-p99_us
  in_turns sql_systems sample_aged_failover
  compare "Keyed writes resume after kill -9 of the leader (ms)" failover
}

sample_aged_failover() {
  await_quiet
  sample_failover "$1" -H "Idempotency-Key: $(key_prefix)"
}

row_aged() {
  local rounds=$((rounds < 3 ? rounds : 3)) write_seconds=$((write_seconds < 2 ? write_seconds : 2))
  local keys=$((1000 * megabytes)) events=$((500 * megabytes)) documents=$((15 * megabytes))
  [[ -x $rqlite ]] || die "the case aged needs --rqlite FILE, the path of an rqlited binary"
  # shellcheck disable=SC2034  # measure_peers.sh reads systems.
  sql_systems=(lockstep rqlite) systems=(lockstep rqlite)
  server_of=([lockstep]=$bin/lockstepd [rqlite]=$rqlite)
  start_aged_systems
  publish aged compare_aged
}
