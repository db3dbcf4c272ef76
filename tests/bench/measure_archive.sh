#!/bin/bash
# The case `archive` of ci/measure: what an encrypted -archive costs, how far it is behind, how long a restore
# takes, and whether a large load leaves a gap. Source after measure_lib.sh, measure_writes.sh and measure_data.sh.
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
  figure archive "64 writers: $with/s with an encrypted archive, $without/s with neither: $(calc "$with / $without" 2)" "0.9" \
    "$(verdict "$with >= 0.9 * $without")"
  figure archive "the archive was at most $(calc "$lag" 2) s behind" "5 s" "$(verdict "$lag <= 5")"
  stop sampler TERM
  stop a TERM
  stop b TERM
  rm -rf "${work:?}/a" "${work:?}/b" "$work/target"
}

archive_has_caught_up() { archive_has_base && [[ $(archive_metric lag_seconds) =~ ^0(\.0*)?$ ]]; }

# The peak is read after the archive has caught up, so it includes the upload of the backlog.
archive_load_cost() {
  local took more without began behind gaps
  command -v sqlite3 >/dev/null || die "sqlite3 is missing"
  sqlite3 "$work/file" "PRAGMA journal_mode=OFF; CREATE TABLE t(data);
    INSERT INTO t SELECT randomblob(3900) FROM generate_series(1, $(rows_of "$megabytes"))" >/dev/null
  unset 'http[a]' 'raft[a]'
  serve a && await_ready a
  loaded a
  without=$(peak a)
  stop a TERM
  rm -rf "${work:?}/a"
  pick_port
  tests/bench/slow_bucket.py "$port" "$work/target" 40e6 &
  pid_of[bucket]=$!
  archive_config s3 "{\"endpoint\": \"http://127.0.0.1:$port\", \"force_path_style\": true, \"region\": \"region1\",
    \"bucket\": \"bucket\", \"path\": \"archive\", \"access_key_id\": \"id\", \"secret_access_key\": \"secret\"}"
  serve a -archive "$work/archive.json" && await_ready a
  wait_for 60 archive_has_base || die "no base was archived: $(tail -n 3 "$work/a.log")"
  began=$(now_us)
  loaded a
  rm "$work/file"
  wait_for 3600 archive_has_caught_up || die "the archive did not catch up: $(tail -n 3 "$work/a.log")"
  behind=$(calc "($(now_us) - $began) / 1e6") more=$(($(peak a) - without)) gaps=$(archive_metric gaps_total)
  figure archive "a load of $megabytes MB takes $took s, and is in a target of 40 MB/s after $behind s with $gaps gaps" \
    "no gap" "$(verdict "$gaps == 0")"
  figure archive "that load needs $(mib "$more") MiB more memory than without an archive" "64 MiB" \
    "$(verdict "$more <= 64 * 1024")"
}

# archive_config TYPE SUB
archive_config() {
  printf '{"type": "%s", "sub": %s, "encryption": {"key_file": "%s"}}' "$1" "$2" "$work/key" >"$work/archive.json"
}

row_archive() {
  (umask 077 && openssl rand -hex 32 >"$work/key") || die "openssl is missing"
  archive_config file "{\"dir\": \"$work/target\", \"name\": \"archive\"}"
  archive_base_cost
  archive_write_cost
  archive_load_cost
}
