#!/bin/bash
# The case `transactions` of ci/measure: interactive transactions on three nodes, the memory of idle streams and,
# with --previous, plain writes beside an earlier lockstepd. Source after the other files of tests/bench/.
# shellcheck disable=SC2154  # The options, the node tables and $work are set by ci/measure and measure_lib.sh.
# shellcheck disable=SC2034  # take, median_of, start_systems and compare use variables by name.

transfer_latency() {
  local round form limit p50 write=() empty=() deferred=() immediate=()
  for ((round = 0; round < rounds; round++)); do
    take write p50_us load a 1
    take empty p50_us load a 1 --work ready
    take deferred p50_us load a 1 --work transfer
    take immediate p50_us load a 1 --work transfer --transaction immediate
  done
  limit=$(calc "$(median_of write) + 4 * $(median_of empty)")
  figure transactions "p50 of a plain write $(median_of write) us, of an empty round trip $(median_of empty) us"
  for form in deferred immediate; do
    p50=$(median_of "$form")
    figure transactions "BEGIN ${form^^}, one client: p50 $p50 us, $(calc "$p50 / $limit" 2) x a write and four round trips" \
      "1.3 x" "$(verdict "$p50 <= 1.3 * $limit")"
  done
}

transfer_rate() {
  local round deferred=() immediate=() request=()
  for ((round = 0; round < rounds; round++)); do
    take deferred per_second load a 16 --work transfer
    take immediate per_second load a 16 --work transfer --transaction immediate
    take request per_second load a 16 --work transfer --transaction request
  done
  figure transactions "16 clients: $(median_of deferred)/s with BEGIN, $(median_of immediate)/s with BEGIN IMMEDIATE, \
$(median_of request)/s as one request"
}

transfer_syncs() {
  local name
  for name in a b; do
    traced "$name" bench a --work transfer --requests "$sync_requests" >"$work/bench.json"
    # lockstep-bench sends two more writes, to create its table and rows.
    figure transactions "node $name: $log_syncs syncs of the log for $sync_requests transactions" "one each" \
      "$(verdict "$log_syncs <= $sync_requests + 2")"
  done
}

# A node keeps nothing for an ordinary idle stream, so these store SQL.
idle_stream_memory() {
  local before more open
  before=$(resident a)
  curl -sf -o "$work/stream#1" "127.0.0.1:${http[a]}/v2/pipeline?n=[1-1000]" \
    -d '{"requests":[{"type":"store_sql","sql_id":1,"sql":"SELECT count(*) FROM lockstep_bench WHERE id < 100"},
                     {"type":"execute","stmt":{"sql_id":1}}]}'
  open=$(status_of a transactions.open_streams)
  ((open >= 1000)) || die "only $open streams are open"
  more=$(mib $(($(resident a) - before)))
  figure transactions "1,000 idle streams with stored SQL: $more MiB more memory" "64 MiB" "$(verdict "$more <= 64")"
}

plain_writes_beside_previous() {
  systems=(lockstep previous) sql_systems=(lockstep previous) server_of=([lockstep]=$bin/lockstepd [previous]=$previous)
  start_systems 3
  printf '| Plain writes on three nodes (target: within 3 %%) | Lockstep | Previous | Speed-up |\n'
  in_turns systems sample_rate 64
  compare "64 writers (writes/s)" rate
  in_turns systems sample_one_writer
  compare "One writer (p50, µs)" p50
}

row_transactions() {
  serve_three
  execute a "[\"$(printf 'CREATE TABLE unused%s(id INTEGER PRIMARY KEY, name TEXT UNIQUE, price REAL);' {1..200})\"]"
  bench a --work transfer --connections 16 --seconds 2 >/dev/null
  idle_stream_memory
  transfer_latency
  transfer_rate
  if command -v strace >/dev/null; then transfer_syncs; fi
  if [[ -n $previous ]]; then plain_writes_beside_previous; fi
}
