#!/bin/bash
# Shared by the scripts of ci/: builds, loopback ports, processes, waiting. Source it from the root
# of the tree. Everything waits by polling with a deadline, and ends only processes it started. Nobody reads
# a pipe by `grep -q`: it ends at the first match, and then whoever still writes fails, and the pipe with him.

say() { printf '%s\n' "$*"; }
die() {
  printf '%s: %s\n' "${0##*/}" "$*" >&2
  exit 1
}

# wrong_data PROBLEM: ends a test that has found a lost, doubled or wrong row. ci/test never repeats such a test.
wrong_data() { die "WRONG DATA: $*"; }

# skip REASON: ends a test whose machine lacks something, like skip() in requirements.py.
skip() {
  [[ ${CI:-} != true ]] || die "$1. With CI=true, a test may not be skipped."
  say "SKIPPED: $1"
  exit 0
}
require_go() {
  local problem
  problem=$(python3 tests/support/requirements.py)
  [[ -z $problem ]] || skip "$problem"
}

# configure_preset PRESET [-DOPTION...]: the variables LOCKSTEP_SQLITE,
# LOCKSTEP_SQLITE_DEFENCES and LOCKSTEP_WERROR set the CMake options of the same names. The build folder keeps the first
# two. Users build the preset `release`, so there it also keeps the third, which is OFF at first.
# The build may fall back to Debian 13's SQLite, unless LOCKSTEP_SQLITE_FALLBACK is OFF.
configure_preset() {
  local preset=$1 options=("-DLOCKSTEP_SQLITE_FALLBACK=${LOCKSTEP_SQLITE_FALLBACK:-ON}") name
  shift
  if [[ $preset == release ]]; then
    local LOCKSTEP_WERROR=${LOCKSTEP_WERROR:-$(cached_option build/release LOCKSTEP_WERROR)}
    LOCKSTEP_WERROR=${LOCKSTEP_WERROR:-OFF}
  fi
  for name in LOCKSTEP_SQLITE LOCKSTEP_SQLITE_DEFENCES LOCKSTEP_WERROR; do
    [[ -z ${!name:-} ]] || options+=("-D$name=${!name}")
  done
  say "build: configuring build/$preset"
  # By the physical path, because the compiler cache cannot make paths relative through a symbolic link.
  (cd -P . && cmake --preset "$preset" "${options[@]}" "$@" -Wno-dev) >"$(log_file "configure-$preset")" 2>&1 || {
    cat "$(log_file "configure-$preset")" >&2
    die "cmake --preset $preset failed"
  }
  warn_about_sqlite "build/$preset"
}

# build_preset PRESET [-DOPTION...] TARGET...: configures and builds. The target `programs` stands
# for every program, `all` for the tests as well.
build_preset() {
  local preset=$1 options=() targets=() target
  shift
  while [[ ${1:-} == -D* ]]; do
    options+=("$1")
    shift
  done
  configure_preset "$preset" "${options[@]}"
  for target in "$@"; do
    if [[ $target == programs ]]; then
      mapfile -t -O "${#targets[@]}" targets < <(programs_of "build/$preset")
    else
      targets+=("$target")
    fi
  done
  ninja -C "build/$preset" -j"$(nproc)" "${targets[@]}"
}

# Names like bin/lockstepd: what a build folder links, but for the tests.
programs_of() {
  ninja -C "$1" -t targets all | sed -n -e 's|^\(bin/lockstep[a-z-]*\): CXX_EXECUTABLE_LINKER.*|\1|p' \
    -e 's|^\(lockstep-library\): phony$|\1|p'
}

# cached_option FOLDER NAME: the value of a CMake variable in a build folder, or nothing.
cached_option() { sed -n "s/^$2:[A-Z]*=//p" "$1/CMakeCache.txt" 2>/dev/null || true; }

# warn_about_sqlite FOLDER: repeats CMake's warning if that build has an untested SQLite or the fallback.
warn_about_sqlite() { cached_option "$1" LOCKSTEP_SQLITE_NOTICE | sed -n 's/^./build: WARNING: &/p' >&2; }

log_file() {
  mkdir -p build/logs
  printf 'build/logs/%s.log' "$1"
}

# now_ms: a monotonic clock would be better, but bash has none that is cheaper than a process.
now_ms() { printf '%s' $((${EPOCHREALTIME/[.,]/} / 1000)); }

# wait_for SECONDS COMMAND...: polls until the command succeeds; 1 once the time is up.
wait_for() {
  local deadline=$(($(now_ms) + $1 * 1000))
  shift
  until "$@"; do
    (($(now_ms) < deadline)) || return 1
    sleep 0.05
  done
}

# reserve_ports COUNT: sets `port` to the first of COUNT consecutive unused loopback ports that no other
# test has been given. All tests of a user take their ports from one counter, so a port stays
# reserved while its node restarts. free_port in harness.py uses the same range and the same file.
# The range is below that of outgoing connections.
reserve_ports() {
  local count=$1 counter=/tmp/lockstep-next-port.$UID tries offset
  {
    flock 9
    read -r port <&9 || true
    [[ $port =~ ^[0-9]+$ ]] || port=$((16000 + RANDOM % 8000))
    for ((tries = 0; tries < 200; tries++, port += count)); do
      ((port >= 16000 && port + count <= 24000)) || port=16000
      for ((offset = 0; offset < count; offset++)); do
        (exec 3<>"/dev/tcp/127.0.0.1/$((port + offset))") 2>/dev/null && continue 2
      done
      echo $((port + count)) >"$counter"
      return 0
    done
  } 9<>"$counter"
  die "found no free loopback port from 16000 to 23999"
}
pick_port() { reserve_ports 1; }

# Processes by name: pid_of[NAME]. stop_all ends, by pid, whatever is left of them; scripts call
# it from their EXIT trap.
declare -A pid_of=()

# end NAME SIGNAL: sends the signal, waits at most 20 s, and leaves the exit code in `exit_code`
# ("hung": it had to be killed). Bash's own notices of killed jobs are not for the reader.
end() {
  local pid=${pid_of[$1]} hung=0
  {
    kill "-$2" "$pid" || true
    wait_for 20 has_ended "$pid" || hung=1
    [[ $hung == 0 ]] || kill -KILL "$pid" || true
    exit_code=0
    wait "$pid" || exit_code=$?
  } 2>/dev/null
  unset "pid_of[$1]"
  [[ $hung == 0 ]] || exit_code=hung
  [[ $hung == 0 ]]
}
# A child that ended but was not waited for yet is a zombie: kill -0 still finds it.
has_ended() {
  local state
  state=$(sed -n 's/^State:[[:space:]]*\(.\).*/\1/p' "/proc/$1/status" 2>/dev/null) || true
  [[ -z $state || $state == Z ]]
}
stop_all() {
  local name
  for name in "${!pid_of[@]}"; do
    kill -KILL "${pid_of[$name]}" 2>/dev/null || true
    wait "${pid_of[$name]}" 2>/dev/null || true
  done
  pid_of=()
}

# show_crashes FOLDER: prints the lines of the logs in that folder that tell of a crash, which makes a failure final.
show_crashes() {
  find "$1" -type f \( -name '*log' -o -name out -o -name err \) -exec grep -aH -m 1 -E \
    'the node crashed with SIG|CHECK failed: |Sanitizer: |: runtime error: ' {} + >&2 || true
}

# A folder for this run, removed at its end unless the script failed.
make_scratch() {
  scratch=$(mktemp -d "${TMPDIR:-/tmp}/lockstep-ci.XXXXXX")
  trap 'rc=$?; stop_all; if [[ $rc == 0 ]]; then rm -rf "$scratch"; else
    show_crashes "$scratch"; echo "the files of this failed test are kept in $scratch" >&2; fi; exit $rc' EXIT
  trap 'exit 130' INT TERM
}

# Names in sanitizer reports.
export ASAN_SYMBOLIZER_PATH=/usr/bin/llvm-symbolizer-19
export TSAN_SYMBOLIZER_PATH=$ASAN_SYMBOLIZER_PATH
export UBSAN_OPTIONS=print_stacktrace=1
