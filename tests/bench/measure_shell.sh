#!/bin/bash
# The case `shell` of ci/measure: scripts of inserts on one node, beside the shell in the folder of --previous.
# shellcheck disable=SC2154 # ci/measure sets the options.

# inserts COUNT: prints that many statements.
inserts() { seq "$1" | sed "s/.*/INSERT INTO typed(name, n) VALUES('name &', &);/"; }

# script_ms SHELL FILE: prints the time of the script on an empty table.
script_ms() {
  local started
  execute a '["DROP TABLE IF EXISTS typed", "CREATE TABLE typed(id INTEGER PRIMARY KEY, name TEXT, n INTEGER)"]'
  started=$(now_ms)
  "$1" -b "127.0.0.1:${http[a]}" <"$2" >/dev/null || die "$1 failed on $2"
  echo $(($(now_ms) - started))
}

# compare_shells TITLE TARGET: measures the script on standard input.
compare_shells() {
  local round now=() before=() new old
  cat >"$work/script.sql"
  for ((round = 0; round < rounds; round++)); do
    now+=("$(script_ms "$bin/lockstep" "$work/script.sql")")
    [[ -z $previous ]] || before+=("$(script_ms "${previous%/*}/lockstep" "$work/script.sql")")
  done
  new=$(printf '%s\n' "${now[@]}" | median)
  if [[ -z $previous ]]; then
    figure shell "$1: $new ms"
  else
    old=$(printf '%s\n' "${before[@]}" | median)
    figure shell "$1: $new ms, $(calc "$new / $old" 2) x the previous shell" "at most $2 x" "$(verdict "$new <= $2 * $old")"
  fi
}

row_shell() {
  serve a && await_ready a
  inserts 10000 | compare_shells "10,000 inserts without a transaction" 1.5
  { echo 'BEGIN;' && inserts 100000 && echo 'COMMIT;'; } | compare_shells "100,000 inserts in one transaction" 2
}
