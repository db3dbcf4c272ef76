#!/bin/bash
# The case `changes` of ci/measure: three nodes without change data capture, three that capture, and three whose log
# is full and whose leader also renders every event and writes it to standard output. Source after measure_writes.sh.
# shellcheck disable=SC2154,SC2034  # ci/measure and measure_lib.sh own the options, node tables and $work.
row_changes() {
  local round name off=() feed=() sent=() off_cpu=() feed_cpu=() sent_cpu=() without with
  printf '{"endpoint": "stdout", "retention_bytes": 4194304, "max_batch_size": 100}' >"$work/cdc.json"
  serve_three
  serve x -cdc-config feed && await_ready x
  for name in y z; do serve "$name" -join "127.0.0.1:${raft[x]}" -cdc-config feed && await_ready "$name"; done
  serve p -cdc-config "$work/cdc.json" && await_ready p
  for name in q r; do serve "$name" -join "127.0.0.1:${raft[p]}" -cdc-config "$work/cdc.json" && await_ready "$name"; done
  for name in a x p; do bench "$name" --connections 64 --seconds 2 >/dev/null; done
  for ((round = 0; round < rounds; round++)); do
    take off per_second load a 64
    off_cpu+=("$(field server_cpu_us)")
    take feed per_second load x 64
    feed_cpu+=("$(field server_cpu_us)")
    take sent per_second load p 64
    sent_cpu+=("$(field server_cpu_us)")
    : >"$work/p.log"
  done
  without=$(median_of off) with=$(median_of feed)
  figure changes "64 writers, three nodes: $with/s with capture, $without/s without: $(calc "$with / $without" 2)" "0.8" \
    "$(verdict "$with >= 0.8 * $without")"
  with=$(median_of sent)
  figure changes "with a full log and delivery to stdout: $with/s: $(calc "$with / $without" 2)" "0.8" \
    "$(verdict "$with >= 0.8 * $without")"
  figure changes "the leader's CPU a write: $(median_of off_cpu) us without, $(median_of feed_cpu) us with capture, \
$(median_of sent_cpu) us with delivery"
  figure changes "commits dropped before delivery: $(status_of p cdc.dropped_commits)"
}
