#!/bin/bash
# The case `archive` of ci/measure: what -archive to a directory costs, how far the archive is behind,
# and how long a restore takes. Source after measure_lib.sh and measure_writes.sh.
# shellcheck disable=SC2154,SC2034  # ci/measure and measure_lib.sh own the options, node tables and $work.

archive_metric() { curl -sf -m 10 "127.0.0.1:${http[a]}/metrics" | sed -n "s/^lockstep_archive_$1 //p"; }
archive_has_base() { [[ $(archive_metric base_timestamp_seconds) =~ ^[1-9] ]]; }

archive_base_cost() {
  local without began took more
  database a "$megabytes"
  serve a && await_ready a
  sleep 2
  without=$(peak a)
  stop a TERM
  began=$(now_us)
  serve a -archive "$work/archive.json" && await_ready a
  wait_for 3600 archive_has_base || die "no base was archived: $(tail -n 3 "$work/a.log")"
  took=$(calc "($(now_us) - $began) / 1e6") more=$(($(peak a) - without))
  figure archive "base of $megabytes MB in $took s, with $(mib "$more") MiB more memory" "64 MiB" \
    "$(verdict "$more <= 64 * 1024")"
  stop a TERM
  rm -rf "$work/a"
  began=$(now_us)
  "$bin/lockstepd" restore --archive "$work/archive.json" --latest "$work/restored" >/dev/null || die "not restored"
  figure archive "restored and verified in $(calc "($(now_us) - $began) / 1e6") s"
  rm -rf "$work/restored" "$work/target"
}

archive_write_cost() {
  local round plain=() archived=() without with lag
  serve a -archive "$work/archive.json" && await_ready a
  serve b && await_ready b
  wait_for 60 archive_has_base || die "no base was archived: $(tail -n 3 "$work/a.log")"
  { while sleep 0.25; do archive_metric lag_seconds; done >"$work/lags"; } &
  pid_of[sampler]=$!
  for ((round = 0; round < rounds; round++)); do
    bench b --connections 64 --seconds "$write_seconds" >"$work/bench.json"
    plain+=("$(field per_second)")
    bench a --connections 64 --seconds "$write_seconds" >"$work/bench.json"
    archived+=("$(field per_second)")
  done
  without=$(printf '%s\n' "${plain[@]}" | median) with=$(printf '%s\n' "${archived[@]}" | median)
  lag=$(quantile 1000 <"$work/lags")
  figure archive "64 writers: $with/s with -archive, $without/s without: $(calc "$with / $without" 2)" "0.9" \
    "$(verdict "$with >= 0.9 * $without")"
  figure archive "the archive was at most $(calc "$lag" 2) s behind" "5 s" "$(verdict "$lag <= 5")"
}

row_archive() {
  printf '{"type": "file", "sub": {"dir": "%s", "name": "archive"}}' "$work/target" >"$work/archive.json"
  archive_base_cost
  archive_write_cost
}
