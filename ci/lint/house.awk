# The house rules, one pass over the files named as arguments (paths relative to the root).
# Prints "FILE:LINE: RULE: what" for each violation; ci/lint/check_house turns that into an exit code.
# Plain awk (mawk too): no word-boundary escapes, no {n} repetition.

BEGIN {
  floor["base"] = 0; floor["raft"] = 1; floor["env"] = 1; floor["wire"] = 2; floor["storage"] = 3
  floor["sql"] = 3; floor["node"] = 4; floor["migration"] = 4; floor["restore"] = 4.5; floor["api"] = 5; floor["host"] = 6
  # Programs of the real world that only talk to nodes from outside.
  floor["bench"] = 6; floor["shell"] = 6
  # What these have in common; the rooms of floor 6 may use it.
  floor["client"] = 6; floor["tls"] = 6
  # The rooms of sim/. Other programs judge with check/, which therefore knows nothing but base/.
  sim_count = split("check machine plan oracles world clients faults features run soak report cli apptest", sim_rooms)
  for (i = 1; i <= sim_count; i++) sim_floor[sim_rooms[i]] = i

  # What must not be named below host/ nor in sim/, and why. The left side is a regular
  # expression for code without comments and strings.
  edge = "(^|[^A-Za-z0-9_])"; end = "([^A-Za-z0-9_]|$)"
  ban("std::j?thread" end, "threads")
  ban(edge "thread_local" end, "threads")
  ban("std::(async|future|promise|packaged_task|latch|barrier|counting_semaphore|stop_token)" end, "threads")
  ban("std::this_thread", "threads")
  ban("std::condition_variable", "threads")
  ban("std::atomic", "atomics")
  ban("std::(mutex|shared_mutex|recursive_mutex|timed_mutex|scoped_lock|lock_guard|unique_lock|shared_lock|call_once|once_flag)" end, "mutex")
  ban(edge "pthread_", "threads")
  ban("(steady|system|high_resolution|utc|file)_clock" end, "clock")
  ban(edge "(clock_gettime|gettimeofday|localtime|localtime_r|mktime|ftime)[ ]*\\(", "clock")
  ban("(^|[^A-Za-z0-9_.>:~]|std::|[^A-Za-z0-9_]::)time[ ]*\\([ ]*(NULL|nullptr|0|&)", "clock")
  ban(edge "(usleep|nanosleep|sleep_for|sleep_until|::sleep)[ ]*\\(", "clock")
  ban("random_device" end, "randomness")
  ban("std::(mt19937|mt19937_64|default_random_engine|minstd_rand|shuffle|sample)" end, "randomness")
  ban("_distribution" end, "randomness")
  ban(edge "(rand|srand|rand_r|random_r|drand48|arc4random|getrandom|getentropy)[ ]*\\(", "randomness")
  ban(edge "(secure_)?getenv[ ]*\\(", "environment")
  ban("(^|[^A-Za-z0-9_])::getpid[ ]*\\(", "environment")
  ban("std::filesystem", "filesystem")
  ban("asio::", "asio")
  ban("std::hash" end, "std::hash")
  ban("unordered_(multi)?(map|set)" end, "unordered")

  bad_header("thread|stop_token|future|semaphore|latch|barrier|condition_variable|pthread.h", "threads")
  bad_header("atomic|stdatomic.h", "atomics")
  bad_header("mutex|shared_mutex", "mutex")
  bad_header("random", "randomness")
  bad_header("filesystem", "filesystem")
  bad_header("sys/time.h|sys/timerfd.h", "clock")
  bad_header("unordered_map|unordered_set", "unordered")
  bad_header("sys/socket.h|sys/un.h|netinet/in.h|netinet/tcp.h|arpa/inet.h|netdb.h|sys/epoll.h|poll.h|sys/select.h", "sockets")
}

function ban(pattern, rule) { banned[++bans] = pattern; banned_rule[bans] = rule }
function bad_header(list, rule,   names, n, i) {
  n = split(list, names, "|")
  for (i = 1; i <= n; i++) header_rule[names[i]] = rule
}
function report(rule, what) { print FILENAME ":" FNR ": " rule ": " what }

# A line's code: strings emptied, comments gone. Block comments may span lines (in_block).
function code_of(line,   start) {
  if (in_block) {
    start = index(line, "*/")
    if (start == 0) return ""
    line = substr(line, start + 2)
    in_block = 0
  }
  if (line ~ /'/) {
    while (match(line, /[0-9a-fA-F]'[0-9a-fA-F]/)) {  # digit separators
      line = substr(line, 1, RSTART) substr(line, RSTART + 2)
    }
    gsub(/'(\\[^']+|\\'|[^'\\])'/, "0", line)
  }
  gsub(/"([^"\\]|\\.)*"/, "\"\"", line)
  sub(/\/\/.*/, "", line)
  gsub(/\/\*[^*]*\*\//, " ", line)
  start = index(line, "/*")
  if (start > 0) {
    line = substr(line, 1, start - 1)
    in_block = 1
  }
  return line
}

# Where a file lives decides which rules hold for it.
function enter_file(   parts) {
  close_file()
  file = FILENAME; in_block = 0; pragma = 0
  is_cpp = FILENAME ~ /\.(cc|h)$/
  is_header = FILENAME ~ /\.h$/
  split(FILENAME, parts, "/")
  top = parts[1]
  room = top == "src" || top == "sim" ? parts[2] : ""
  if (is_cpp && (top == "src" && !(room in floor) || top == "sim" && !(room in sim_floor)))
    report("floors", top "/" room " is not a known module. Give it a layer in ci/lint/house.awk")
  # A program's main, the sweep over many processes, files, sim/apptest/serve/ and the talk to foreign judges are of this world;
  # everything else in sim/ is of the simulated one.
  # The simulator also runs the stream client, except the file that keeps rows on the local disk.
  pure = is_cpp && ((top == "src" && floor[room] < 6) ||
                    (FILENAME ~ /^src\/client\/stream\// && FILENAME !~ /\/spool\.cc$/) ||
                    (top == "sim" && FILENAME !~ /^sim\/apptest\/serve\// && FILENAME !~ /_main\.cc$|^sim\/cli\/(sweep|histories|output_files|record\/record_file)\.cc$|^sim\/check\/foreign\.cc$/))
  lock_table = room == "sql" && FILENAME ~ /(shm|_locks)[^\/]*$/
  check_opening()
}

function check_opening(   own) {
  # A .cc may open with its own header instead, which tells the story; X_test.cc with X.h.
  own = FILENAME; sub(/.*\//, "", own); sub(/(_test)?\.cc$/, ".h", own)
  if (is_cpp && $0 !~ /^\/\/ ./ && !(!is_header && $0 ~ "^#include \"([^\"]*/)?" own "\"$"))
    report("opening", "the file opens neither with a comment nor with its own header")
  if (FILENAME ~ /CMakeLists\.txt$|\.(cmake|awk)$/ && FILENAME != "CMakeLists.txt" && $0 !~ /^# ./)
    report("opening", "the file does not open with a comment")
  if ($0 ~ /^#!/) wants_comment = 1
}

function close_file() {
  if (file != "" && is_header && !pragma) print file ":1: pragma: the header lacks #pragma once"
  file = ""
}

FNR == 1 { enter_file() }
wants_comment && FNR == 2 {
  if ($0 !~ /^(# |""")./) report("opening", "the script does not open with a comment")
  wants_comment = 0
}

FNR == 601 && FILENAME ~ /\.(cc|h|awk|cmake)$|^(ci|tests)\/[a-z0-9_\/]+$/ && FILENAME !~ /^tests\/data\// {
  report("length", "the file is longer than 600 lines")
}

# Paths of one person's machine, and promises without content.
# The self-test plants them, so it is exempt.
FILENAME != "ci/lint/check_house_self_test.sh" && /(^|[^A-Za-z0-9_.])\/(work|root)\// { report("path", "an absolute path that exists only on one machine") }
FILENAME != "ci/lint/check_house_self_test.sh" && /TODO/ && !/TODO(\([^)]+\))?: [^ ]/ { report("todo", "a TODO must say what: \"TODO: ...\"") }

!is_cpp { next }

/^#pragma once/ { pragma = 1 }

/^[ \t]*#[ \t]*include/ { check_include(); next }

{
  code = code_of($0)
  if (code == "") next
  if (pure) check_banned()
}

function check_banned(   i, reasoned) {
  # "// house: REASON" lifts the ban on unordered containers (which must then never be iterated),
  # and in sim/ any ban, for its line.
  reasoned = $0 ~ /\/\/ house: [^ ]+ [^ ]+ [^ ]/
  for (i = 1; i <= bans; i++) {
    if (code !~ banned[i]) continue
    if (reasoned && (banned_rule[i] == "unordered" || top == "sim")) continue
    if (FILENAME == "src/sql/limits/per_thread.h" && code ~ /thread_local/) continue
    if (lock_table && banned_rule[i] ~ /^(mutex|atomics)$/) continue
    report(banned_rule[i], "banned here: " substr(code, match(code, /[^ ]/), 60))
    return
  }
}

function check_include(   name, parts, other, reasoned) {
  name = $0
  if (name ~ /"/) { sub(/^[^"]*"/, "", name); sub(/".*/, "", name) }
  else { sub(/^[^<]*</, "", name); sub(/>.*/, "", name) }
  split(name, parts, "/")
  other = parts[1]
  reasoned = $0 ~ /\/\/ house: [^ ]+ [^ ]+ [^ ]/

  if (name ~ /\.\.\//) report("floors", "includes a file by ../")
  if (top == "src" && other == "sim") report("floors", "src/ includes sim/: " name)
  # sim/apptest/serve/ borrows the server's HTTP parser and writer, which touch no socket.
  # sim/apptest/serve/features/ reads the server's flags with the server's code.
  # The ageing mode reads the defaults of the server's flags, and calls nothing there.
  if (top == "sim" && other == "host" && !(file ~ /^sim\/apptest\/serve\// && name ~ /^host\/http\/http_(parser|message)\.h$/) &&
      file !~ /^sim\/apptest\/serve\/features\// &&
      !(file == "sim/soak/profile.cc" && name == "host/config/flags.h"))
    report("floors", "sim/ includes host/: " name)
  if (top == "sim" && $0 ~ /"/) {
    if (other == "sim" && sim_floor[parts[2]] > sim_floor[room] && file != "sim/cli/sim_main.cc" ||
        room == "check" && other != "base" && !(other == "sim" && parts[2] == "check"))
      report("floors", "sim/" room "/ includes a module that is not in a lower layer: " name)
  }
  if (top == "sim" && room ~ /^(run|report|cli)$/ && name ~ /^sim\/features\//)
    report("floors", "sim/" room "/ may know the features only through all_features(): " name)
  if (top == "src" && (other in floor) && $0 ~ /"/ && other != room) {
    if (floor[other] >= floor[room] && !(room == "sql" && other == "storage") &&
        !(floor[room] == 6 && (other == "client" || other == "tls")))
      report("floors", room "/ includes a module that is not in a lower layer: " name)
  }
  # The judge of what src/sql makes of a request must not go through src/sql. Fuzzers make files, as tests do.
  if (name == "sqlite3.h" && room != "sql" && file !~ /^src\/restore\/rows\// &&
      top != "tests" && top != "fuzz" && file !~ /^sim\/oracles\/plain_(sqlite|vectors)\.cc$/ &&
      file != "sim/features/transactions/oracles/plain_session.cc" && file != "sim/oracles/plain_keys.cc" &&
      file !~ /^sim\/(features\/(admin|loads|undo)\/|oracles\/(sqlite_file|backup_oracle)\.)/ &&
      file != "sim/soak/store_retention.cc" && file != "sim/apptest/workload/database_copy.cc")
    report("sqlite", "sqlite3.h may be included only in src/sql and src/restore/rows")
  if (other == "boost" && top != "tests") {
    # Sockets of the strand: only the few files that own one include these.
    if (is_header && file != "src/host/net/stream.h" && file != "src/host/http/http_connection.h") report("boost", "Boost is included by a header: " name)
    # The judges in sim/ read the answers that clients got, which are JSON, as what rqlite says of its snapshots.
    else if (room != "api" && file != "src/base/flags/command_line.cc" && floor[room] != 6 && !((top == "sim" || room == "migration") && name ~ /^boost\/json/))
      report("boost", "Boost is allowed only in api/ and the programs (JSON also in sim/ and migration/): " name)
    if (pure && name ~ /^boost\/(asio|beast)/) report("asio", "banned here: " name)
  }
  if (pure && (name in header_rule)) {
    if (reasoned && (header_rule[name] == "unordered" || top == "sim")) return
    if (lock_table && header_rule[name] ~ /^(mutex|atomics)$/) return
    if (header_rule[name] == "unordered") return  # the use is judged, where its reason stands
    report(header_rule[name], "banned here: <" name ">")
  }
}

END { close_file() }
