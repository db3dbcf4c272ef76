#!/bin/bash
# Runs the steps of ci/test, in the foreground or in the background, and reports their times and results at exit.
# Source it after lib.sh.

began=$(now_ms)
seconds_since() { printf '%d' $((($(now_ms) - $1) / 1000)); }

# Steps and tests append their times to this file; ci/lib/report_times.py describes its lines.
export LOCKSTEP_TIMES
LOCKSTEP_TIMES=$PWD/$(log_file times)
: >"$LOCKSTEP_TIMES"
results=$(log_file results)
rm -f "$results"
run_ctest() { ci/lib/run_ctest.py build/release "$results" "$@"; }

background=
finish() {
  local code=$?
  [[ -z $background ]] || kill -- "-$background" 2>/dev/null || true
  ci/lib/report_times.py "$LOCKSTEP_TIMES" "$(seconds_since "$began")" || code=1
  run_ctest report || code=1
  awk -F '\t' '$2 == "" && $4 != 0 { print "test: this step FAILED, and its output above says why: " $1 }' "$LOCKSTEP_TIMES"
  [[ $code == 0 ]] || say "test: the run failed or was interrupted."
  exit "$code"
}
trap finish EXIT
trap 'exit 130' INT

# step TITLE COMMAND...: runs the command, and records its times and its result. After a failure the script goes on, so
# that one run shows every failure.
step() {
  local title=$1 started result=ok TIMEFORMAT='%R %U %S' times
  shift
  started=$(now_ms)
  say "" "== $title"
  # A subshell with -e: inside `if` or `||` a function would run on after a failure.
  set +e
  { times=$({ time { (set -e; LOCKSTEP_STEP=$title "$@") >&3 2>&4 3>&- 4>&-; }; } 2>&1); } 3>&1 4>&2
  step_code=$?
  set -e
  [[ $step_code == 0 ]] || result=FAILED
  say "== $title: $result, $(seconds_since "$started") s (since the start: $(seconds_since "$began") s)"
  printf '%s\t\t%s\t%s\n' "$title" "${times##*$'\n'}" "$step_code" >>"$LOCKSTEP_TIMES"
}

# essential_step TITLE COMMAND...: a step that all later ones need. Its failure ends the script, unless `keep_going` is true.
essential_step() {
  step "$@"
  [[ $step_code == 0 ]] || ${keep_going:-false} || exit 1
}

# in_background COMMAND...: runs the command at the lowest priority, so that it takes only idle CPU time. Job control
# gives it a process group, which is ended if the script ends first.
background_log=$(log_file background)
in_background() {
  : >"$background_log"
  set -m
  {
    set +m
    renice -n 19 -p "$BASHPID" >/dev/null
    "$@"
  } >>"$background_log" 2>&1 </dev/null &
  background=$!
  set +m
}

# Shows the output of that command until it ends.
await_background() {
  [[ -n $background ]] || return 0
  tail -n +1 -f -s 0.2 --pid "$background" "$background_log"
  wait "$background"
  background=
}

# await_file FILE: waits until the command in the background has created that file, or has ended.
await_file() {
  while [[ ! -e $1 ]] && kill -0 "$background" 2>/dev/null; do sleep 1; done
  [[ -e $1 ]] || await_background
}
