#!/bin/bash
# The rows of ci/measure about whole databases, `backup` and `load`, and about what it costs that a write
# has a key (`keys`). Source after measure_lib.sh, measure_writes.sh and measure_join.sh.

backup() { curl -sf -o "$1" "127.0.0.1:${http[a]}/db/backup"; }

row_backup() {
  local alone beside disk began took loop
  disk=$(disk_rate)
  database a "$megabytes"
  serve a && await_ready a
  writes_p99() { bench a --rate 200 --connections 16 --seconds "$load_seconds" >"$work/bench.json" && field p99_us; }
  writes_p99 >/dev/null
  alone=$(writes_p99)
  began=$(now_us)
  backup /dev/null
  took=$(calc "($(now_us) - $began) / 1e6" 2)
  { as_if_elsewhere && while :; do backup /dev/null; done; } &
  loop=$!
  pid_of[loop]=$loop
  beside=$(writes_p99)
  kill "$loop" && { wait "$loop" || true; } 2>/dev/null
  unset 'pid_of[loop]'
  local rate
  rate=$(calc "$(stat -c %s "$work/a/db.sqlite") / 1e6 / $took" 0)
  figure backup "$megabytes MB in $took s, $rate MB/s; the raw disk writes $disk MB/s" "0.5 x" \
    "$(verdict "$rate >= 0.5 * $disk")"
  figure backup "200 writes/s beside backups: p99 $beside us, without $alone us" "3 x" \
    "$(verdict "$beside <= 3 * $alone")"
}

# loaded NODES...: into the first of them; the time in `took`, the most memory that one of them needed in `more`.
loaded() {
  local name before=() began each
  for name in "$@"; do before+=("$(resident "$name")") && reset_peak "$name"; done
  began=$(now_us)
  curl -sf -X POST -T "$work/file" "127.0.0.1:${http[$1]}/db/load" >"$work/answer" || die "not loaded: $(<"$work/answer")"
  took=$(calc "($(now_us) - $began) / 1e6" 2)
  more=0
  for name in "$@"; do
    each=$(($(peak "$name") - before[0]))
    before=("${before[@]:1}")
    ((each <= more)) || more=$each
  done
}
# loads WHAT: of $work/file, which is that.
loads() {
  local round began restored took more most=0 restores=() loads=()
  for ((round = 0; round < (rounds + 1) / 2; round++)); do
    sync -f "$work"
    began=$(now_us)
    sqlite3 "$work/restored" ".restore $work/file" && sync "$work/restored"
    restores+=("$(calc "($(now_us) - $began) / 1e6" 2)")
    rm "$work/restored"
    unset 'http[a]' 'raft[a]'
    serve a && await_ready a
    loaded a
    loads+=("$took")
    ((more <= most)) || most=$more
    stop a TERM
    rm -rf "${work:?}/a"
  done
  took=$(median_of loads) restored=$(median_of restores)
  figure load "$megabytes MB of $1 into one node: $took s (${loads[*]}); sqlite3's .restore and a sync take $restored s \
(${restores[*]})" "2 x" "$(verdict "$took <= 2 * $restored")"
  figure load "memory: at most $(mib "$most") MiB more" "64 MiB" "$(verdict "$most <= 65536")"
}
row_load() {
  local took more
  command -v sqlite3 >/dev/null || die "sqlite3 is missing"
  # What costs most to check: eight thousand rows a megabyte, and an index.
  sqlite3 "$work/file" "PRAGMA journal_mode=OFF; CREATE TABLE t(id INTEGER PRIMARY KEY, name, age, note);
    INSERT INTO t SELECT value, 'user' || abs(random() % 100000000), value % 90,
      printf('order %d of customer %d was shipped to warehouse %d on day %d', value, random(), value % 50, value % 365)
      FROM generate_series(1, $megabytes * 8000); CREATE INDEX by_name ON t(name)" >/dev/null
  loads "short rows"
  database a "$megabytes"
  unset 'http[a]' 'raft[a]'
  serve a && await_ready a
  backup "$work/file"
  stop a TERM
  rm -rf "${work:?}/a"
  loads "random bytes"
  serve_three
  loaded a b c
  figure load "the same into three nodes on this disk: $took s, at most $(mib "$more") MiB more in each"
}

row_keys() {
  local round plain=() keyed=() plain_cpu=() keyed_cpu=() lone=() lone_keyed=() without with
  serve a && await_ready a
  bench a --connections 64 --seconds 2 >/dev/null
  bench a --connections 64 --requests 12000 --keys first >/dev/null
  for ((round = 0; round < rounds; round++)); do
    take plain per_second load a 64
    plain_cpu+=("$(field server_cpu_us)")
    take keyed per_second load a 64 --keys "$round"
    keyed_cpu+=("$(field server_cpu_us)")
    take lone p50_us load a 1
    take lone_keyed p50_us load a 1 --keys "lone$round"
  done
  without=$(median_of plain) with=$(median_of keyed)
  figure keys "64 writers: $with/s with a key each, $without/s without: $(calc "$with / $without" 2)" "0.9" \
    "$(verdict "$with >= 0.9 * $without")"
  figure keys "CPU a write: $(median_of keyed_cpu) us with, $(median_of plain_cpu) us without"
  without=$(median_of lone) with=$(median_of lone_keyed)
  figure keys "one writer: p50 $with us with a key, $without us without: $(calc "$with / $without" 2) x" "1.1 x" \
    "$(verdict "$with <= 1.1 * $without")"
}
