#!/bin/bash
# The case `maintenance` of ci/measure: schema changes and bulk writes on a large table, on one or three nodes with
# default flags. Source after measure_lib.sh and measure_peers.sh.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and measure_lib.sh.

# maintain TITLE SQL...: runs the statements as one transaction, then a small write, which must succeed at once.
maintain() {
  local title=$1 node body began took response most=0 term
  body=$(printf '"%s",' "${@:2}")
  [[ $title == VACUUM ]] || local transaction='?transaction'
  term=$(status_of a store.raft.term)
  for node in "${members[@]}"; do reset_peak "$node"; done
  began=$(now_us)
  response=$(curl -s "127.0.0.1:${http[a]}/db/execute${transaction:-}" -d "[${body%,}]")
  took=$(calc "($(now_us) - $began) / 1e6")
  [[ $response == '{"results":['* && $response != *'"error"'* ]] || die "$title: $response"
  execute a '["UPDATE small SET n = n + 1"]'
  for node in "${members[@]:1}"; do
    curl -sf -o /dev/null -G "127.0.0.1:${http[$node]}/db/query?level=linearizable&linearizable_timeout=10m" \
      --data-urlencode 'q=SELECT n FROM small' || die "$title: node $node does not catch up"
  done
  for node in "${members[@]}"; do (($(peak "$node") <= most)) || most=$(peak "$node"); done
  [[ $(status_of a store.raft.term) == "$term" ]] || die "$title: there was an election"
  # Outside a container, a write may borrow much more page cache.
  local target=()
  [[ -z $container_mb ]] || target=("256 MiB" "$(verdict "$most <= 256 * 1024")")
  figure maintenance "$title: $took s, at most $(mib "$most") MiB resident" "${target[@]}"
}

# in_container FLAG...: stands in for lockstepd. The last argument is the data directory.
in_container() {
  exec docker run --rm --cidfile "${*: -1}.cid" --memory "${container_mb}m" --memory-swap "${container_mb}m" \
    --network host --user 0 -v "$work:$work" -v "$bin/lockstepd:/bin/lockstepd:ro" --entrypoint /bin/lockstepd \
    --pull never localhost/lockstep/lockstep "$@"
}

serve_members() {
  if ((nodes == 3)); then serve_three; else serve a && await_ready a; fi
}

# shellcheck disable=SC2034  # lib.sh reads pid_of.
serve_in_containers() {
  local node
  server=in_container serve_members
  # Measure and stop the node itself, not the Docker client.
  for node in "${members[@]}"; do pid_of["$node"]=$(docker inspect -f '{{.State.Pid}}' "$(<"$work/$node.cid")"); done
}

print_size() { figure maintenance "the database has $(($(value_of a 'PRAGMA page_count') * 4096 / 1000000)) MB"; }

row_maintenance() {
  local rows=$((megabytes * 4700)) columns='id INTEGER PRIMARY KEY, customer INTEGER, note TEXT'
  local members=(a b c)
  members=("${members[@]:0:nodes}")
  if [[ -n $container_mb ]]; then serve_in_containers; else serve_members; fi
  execute a '["CREATE TABLE small(n)", "INSERT INTO small VALUES(0)"]'
  maintain "INSERT of $rows rows" "CREATE TABLE orders($columns, extra TEXT)" \
    "$(numbers "$rows") INSERT INTO orders SELECT i, i * 7919 % 500000, 'order ' || (i * 31 % 100003) || ' of item ' \
|| (i % 977), hex(randomblob(85)) FROM n"
  print_size
  maintain "CREATE INDEX" "CREATE INDEX by_customer ON orders(customer)"
  maintain "ANALYZE" "ANALYZE"
  maintain "UPDATE of every row" "UPDATE orders SET note = upper(note)"
  maintain "FTS5 rebuild" "CREATE VIRTUAL TABLE notes USING fts5(note, content=orders, content_rowid=id)" \
    "INSERT INTO notes(notes) VALUES('rebuild')"
  print_size
  maintain "VACUUM" "VACUUM"
  maintain "DELETE of a tenth of the rows" "DELETE FROM orders WHERE id % 10 = 0"
  maintain "DROP COLUMN" "ALTER TABLE orders DROP COLUMN extra"
  maintain "table rebuild" "CREATE TABLE rebuilt($columns)" "INSERT INTO rebuilt SELECT * FROM orders" \
    "DROP TABLE orders" "ALTER TABLE rebuilt RENAME TO orders"
  maintain "DROP TABLE" "DROP TABLE orders"
}
