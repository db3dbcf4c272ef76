#!/bin/bash
# The case `violations` of ci/measure. A statement that fails in a shared transaction makes the writes before it run
# again, and this measures what that costs.
# shellcheck disable=SC2154 # ci/measure sets the options.

# violating_writes NODE ROWS OPTION...: prints the responses a second. The value 10 violates the table's constraint,
# so no statement fails with 9 ROWS, and every tenth with 10.
violating_writes() {
  "$bin/lockstep-bench" --json --target "127.0.0.1:${http[$1]}" --connections 64 --seconds "$write_seconds" \
    --sql 'INSERT INTO checked(n) VALUES(?)' --rows "$2" "${@:3}" >"$work/bench.json" 2>/dev/null || true
  [[ $(calc "10 * $(field errors) / $(field requests)" 0) == $(($2 - 9)) ]] ||
    die "$(field errors) of $(field requests) writes failed with $2 values: $(tail -n 3 "$work/$1.log")"
  calc "$(field per_second)" 0
}

row_violations() {
  local nodes=(now) node round keys rows option base rate
  local -A rates=()
  serve now && await_ready now
  if [[ -n $previous ]]; then
    nodes+=(before)
    server=$previous serve before && await_ready before
  fi
  for node in "${nodes[@]}"; do execute "$node" '["CREATE TABLE checked(id INTEGER PRIMARY KEY, n CHECK(n < 10))"]'; done
  for keys in without with; do
    for ((round = 0; round < rounds; round++)); do
      for rows in 9 10; do
        option=()
        [[ $keys == without ]] || option=(--keys "$round-$rows")
        for node in "${nodes[@]}"; do rates[$keys $node $rows]+=$(violating_writes "$node" "$rows" "${option[@]}")$'\n'; done
      done
    done
    base=$(printf '%s' "${rates[$keys ${nodes[-1]} 9]}" | median)
    for node in "${nodes[@]}"; do
      for rows in 9 10; do
        rate=$(printf '%s' "${rates[$keys $node $rows]}" | median)
        figure violations "$node, 64 writers $keys keys, $((rows - 9)) in 10 fail: $rate/s, $(calc "$rate / $base" 2) x"
      done
    done
  done
}
