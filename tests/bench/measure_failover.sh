#!/bin/bash
# The case `failover` of ci/measure: the transactions that faults fail in programs without retry code.
# shellcheck disable=SC2154  # The options and $work are set by ci/measure and measure_lib.sh.

row_failover() {
  local code=0
  PYTHONPATH=tests/support python3 -B tests/bench/failover/compare.py --bin "$bin" --folder "$work" \
    --rounds "$rounds" --seconds "$write_seconds" ${previous:+--previous "${previous%/*}"} \
    ${previous_clients:+--previous-clients "$previous_clients"} \
    ${scenarios:+--scenarios "$scenarios"} ${programs:+--programs "$programs"} || code=$?
  ((code != 2)) || bad_usage "the case failover got a wrong option"
  ((code == 0)) || die "the benchmark of failovers failed"
}
