#!/bin/bash
# The rows of ci/measure about what one client costs others (`isolation`) and what a request costs
# the processor (`instructions`).

# --- isolation

# paced KIND: short requests at a steady rate, which they are late against when the node dawdles. As
# if from another machine: where that is allowed, their client waits for no processor.
pace=(--rate 200 --connections 16)
paced() (
  local options=(--work write)
  [[ $1 == write ]] || options=(--work read --level none)
  chrt --fifo --pid 1 "$BASHPID" 2>/dev/null || true
  bench a "${options[@]}" "${pace[@]}" --seconds "$load_seconds"
)
again_and_again() { while :; do "$@"; done; }
once() { sleep 1 && "$@"; }
# disturbed KIND [COMMAND...]: paced, while the command runs.
disturbed() {
  local kind=$1 began disturber=
  shift
  if (($# > 0)); then
    {
      [[ ${2:-} == compute ]] || as_if_elsewhere
      "$@"
    } &
    disturber=$!
    sleep 0.5
  fi
  paced "$kind"
  [[ -z $disturber ]] || { kill "$disturber" && wait "$disturber"; } 2>/dev/null || true
  began=$(now_ms)
  until ready a; do (($(now_ms) - began < 60000)) || die "not ready a minute after: $*"; done
}
# beside WHAT [COMMAND...]: short reads and writes while the command runs. Sets `read_p99`, `write_p99`
# and `longest_write`, medians of the rounds (one stall of the machine spoils a p99), and `told`.
beside() {
  local what=$1 term round reads=() writes=() longest=()
  shift
  term=$(status_of a store.raft.term)
  for ((round = 0; round < (rounds + 2) / 3; round++)); do
    take reads p99_us disturbed read "$@"
    take writes p99_us disturbed write "$@"
    longest+=("$(field max_us)")
  done
  read_p99=$(median_of reads) write_p99=$(median_of writes) longest_write=$(median_of longest)
  [[ $(status_of a store.raft.term) == "$term" ]] || what+=", WHICH CHANGED THE TERM,"
  told=$what
}
rows_of_text() {  # N rows of 100 kB
  printf 'WITH RECURSIVE i(k) AS (SELECT 1 UNION ALL SELECT k+1 FROM i WHERE k<%s) SELECT hex(zeroblob(50000)) FROM i' "$1"
}
read_slowly() { curl -s -o /dev/null "$@" -G "127.0.0.1:${http[a]}/db/query?level=none" --data-urlencode "q=$sql"; }
long_result() { sql=$(rows_of_text 2400) read_slowly; }
# By this shell itself: to start fifty programs would take the processors from whoever measures.
abandoned() {
  local fd sql='WITH RECURSIVE i(k) AS (SELECT 1 UNION ALL SELECT k%2B1 FROM i) SELECT max(k) FROM i'
  open_idle 50
  for fd in "${idle_connections[@]}"; do
    printf 'GET /db/query?level=none&q=%s HTTP/1.1\r\nHost: a\r\n\r\n' "${sql// /+}" >&"$fd"
  done
  sleep 0.3
  close_idle
}
# The yardstick: what it costs that the processors are busy, with nothing of the nodes' in the way.
compute() {
  local i
  for ((i = 0; i < $(nproc); i++)); do timeout 0.5 bash -c 'while :; do :; done' & done
  wait
}
large_write() {
  curl -s -m 60 -o /dev/null "127.0.0.1:${http[a]}/db/execute" -H 'Content-Type: application/json' \
    --data-binary "@$work/large"
}
# Connections that were opened and say nothing, held by this shell's descriptors.
idle_connections=()
open_idle() {
  local i fd
  for ((i = 0; i < $1; i++)); do
    exec {fd}<>"/dev/tcp/127.0.0.1/${http[a]}" || die "connection $i is refused"
    idle_connections+=("$fd")
  done
}
close_idle() {
  local fd
  for fd in "${idle_connections[@]}"; do exec {fd}>&-; done
  idle_connections=()
}
isolation_figure() {
  local read_times write_times
  read_times=$(calc "$read_p99 / $alone_read" 2)
  write_times=$(calc "$write_p99 / $alone_write" 2)
  figure isolation "beside $told: p99 of reads $read_p99 us = $read_times x, of writes $write_p99 us = \
$write_times x" "3 x each, and the same term" \
    "$([[ $told == *TERM* ]] && echo missed || verdict "$read_times <= 3 && $write_times <= 3")"
}
row_isolation() {
  local alone_read alone_write read_p99 write_p99 longest_write told before i jobs=()
  ulimit -n "$(ulimit -Hn)"
  serve_three
  execute a '["CREATE TABLE large(v)"]'
  { printf '[["INSERT INTO large VALUES(?)","' && head -c 60000000 /dev/zero | tr '\0' x && printf '"]]'; } >"$work/large"
  bench a --connections 16 --seconds 1 >/dev/null
  bench a --work read --connections 16 --seconds 1 >/dev/null
  beside nobody
  alone_read=$read_p99 alone_write=$write_p99
  figure isolation "three nodes, 200 requests/s to the leader: p99 of reads $alone_read us, of writes $alone_write us"
  beside "programs that only compute" again_and_again compute
  figure isolation "beside $told, one for each CPU: p99 of reads $read_p99 us, of writes $write_p99 us"
  beside "results of 240 MB" again_and_again long_result && isolation_figure
  beside "50 abandoned long reads" again_and_again abandoned && isolation_figure
  open_idle 5000
  beside "5,000 idle connections" && isolation_figure
  close_idle

  before=$(resident a)
  reset_peak a
  for ((i = 0; i < 64; i++)); do sql=$(rows_of_text 1000) read_slowly --limit-rate 20M & jobs+=($!); done
  wait "${jobs[@]}"
  figure isolation "64 clients that each read 100 MB: $(mib "($(peak a) - $before)") MiB more than before" "256" \
    "$(verdict "$(peak a) - $before <= 256 * 1024")"

  # Last: the nodes are busy with these for seconds after their client has gone.
  beside "one write of 60 MB in $load_seconds s" once large_write && isolation_figure
  figure isolation "a short write waited for it for $(calc "$longest_write / 1000" 0) ms at most"
  # What a stall costs the one request that meets it is in no p99 of such a client.
  (
    pace=(--connections 1)
    beside nobody
    alone_read=$read_p99 alone_write=$write_p99
    beside "the same, with a closed-loop client" once large_write && isolation_figure
  )
  beside "writes of 60 MB" again_and_again large_write && isolation_figure

  figure isolation "the leader's longest event loop stall: $(status_of a runtime.longest_turn); longest by CPU time: \
$(status_of a runtime.longest_turn_cpu)"
}

# --- instructions

# count REQUESTS OPTION...: load on a node that runs within callgrind; `total`: instructions, `calls`: of
# malloc. Counts are the same on every machine, times are not.
count() {
  local pid=${pid_of[a]} requests=$1
  shift
  rm -f "$work"/counts.*
  callgrind_control -z "$pid" &>/dev/null
  callgrind_control -i on "$pid" &>/dev/null
  bench a --requests "$requests" "$@" >"$work/bench.json"
  callgrind_control -i off "$pid" &>/dev/null
  callgrind_control -d "$pid" &>/dev/null
  wait_for 20 grep -qs '^totals:' "$work"/counts.* || die "callgrind wrote no counts"
  # A function's name stands where its number is first used; a call is a line after its name.
  read -r total calls < <(awk '
    match($0, /^c?fn=\([0-9]+\)/) {
      id = substr($0, 1, RLENGTH); sub(/^c?fn=/, "", id)
      if (substr($0, RLENGTH + 1) == " malloc") malloc = id
      called = /^cfn=/ ? id : ""
    }
    /^calls=/ && called == malloc { split($0, part, /[= ]/); calls += part[2] }
    /^totals:/ { total = $2 }
    END { printf "%.0f %.0f\n", total, calls }' "$work"/counts.*)
}
# counted OPTION...: `each`, `mallocs`: of one request. By the difference of two runs, for each of them
# also connects and fills a table.
counted() {
  local total calls first first_calls
  count 1000 "$@"
  first=$total first_calls=$calls
  count 5000 "$@"
  each=$(calc "($total - $first) / 4000" 0) mallocs=$(calc "($calls - $first_calls) / 4000")
}
row_instructions() {
  command -v callgrind_control >/dev/null || die "valgrind is missing"
  pick_port && http[a]=$port
  pick_port && raft[a]=$port
  valgrind --tool=callgrind --instr-atstart=no --callgrind-out-file="$work/counts" "$bin/lockstepd" \
    -node-id a -http-addr "127.0.0.1:${http[a]}" -raft-addr "127.0.0.1:${raft[a]}" "$work/a" >>"$work/a.log" 2>&1 &
  pid_of[a]=$!
  await_ready a
  bench a --connections 64 --requests 500 >/dev/null
  bench a --work read --level none --connections 64 --requests 500 >/dev/null
  counted --work read --level none --connections 64
  figure instructions "a read, 64 readers: $each instructions, $mallocs mallocs" "20,000 and 8" \
    "$(verdict "$each <= 20000 && $mallocs <= 8")"
  counted --connections 64
  figure instructions "a write, 64 writers: $each instructions, $mallocs mallocs"
}
