#include "bench/options.h"

#include <charconv>
#include <functional>
#include <map>

#include "base/flags/command_line.h"
#include "client/url.h"

namespace lockstep::bench {
namespace {

template <class Number>
Status read_number(const std::string& name, const std::string& text, Number min, Number& into) {
  Number value{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size() || value < min)
    return fail(Errc::invalid, name + " needs a whole number of at least " + std::to_string(min));
  into = value;
  return {};
}

Status read_targets(const std::string& text, Options& into) {
  into.targets.clear();
  for (const std::string_view target : client::split_node_list(text)) {
    auto url = client::parse_node_url(target, "4001");
    if (!url) return fail(Errc::invalid, "--target: " + url.error().text);
    if (!url->path.empty() || !url->query.empty())
      return fail(Errc::invalid, "--target: a URL must not have a path or parameters");
    const bool https = url->https.value_or(false);
    if (!into.targets.empty() && https != into.https)
      return fail(Errc::invalid, "--target: all nodes must use the same scheme, http or https");
    into.https = https;
    if (into.user.empty()) into.user = url->credentials;
    into.targets.push_back(std::move(url->address));
  }
  if (into.targets.empty()) return fail(Errc::invalid, "--target needs a value");
  return {};
}

Status read_work(const std::string& text, Work& into) {
  static const std::map<std::string, Work> kWorks = {{"write", Work::write},
                                                     {"read", Work::read},
                                                     {"mixed", Work::mixed},
                                                     {"ready", Work::ready},
                                                     {"transfer", Work::transfer}};
  const auto it = kWorks.find(text);
  if (it == kWorks.end())
    return fail(Errc::invalid, "--work must be write, read, mixed, ready or transfer");
  into = it->second;
  return {};
}

Status read_transaction(const std::string& text, Transaction& into) {
  static const std::map<std::string, Transaction> kForms = {{"deferred", Transaction::deferred},
                                                            {"immediate", Transaction::immediate},
                                                            {"request", Transaction::request}};
  const auto it = kForms.find(text);
  if (it == kForms.end())
    return fail(Errc::invalid, "--transaction must be deferred, immediate or request");
  into = it->second;
  return {};
}

Status read_text(const std::string& name, const std::string& text, std::string& into) {
  if (text.empty()) return fail(Errc::invalid, name + " needs a value");
  into = text;
  return {};
}

Status read_level(const std::string& text, std::string& into) {
  for (const char* level : {"none", "weak", "linearizable", "strong"}) {
    if (text != level) continue;
    into = text;
    return {};
  }
  return fail(Errc::invalid, "--level must be none, weak, linearizable or strong");
}

}  // namespace

std::string usage() {
  return R"(lockstep-bench: an HTTP load generator for Lockstep and rqlite, and a disk baseline

usage: lockstep-bench [options]
  --target NODE,...     nodes, as HOST:PORT or URLs; connections are spread over them
                        (default 127.0.0.1:4001)
  --ca FILE             PEM certificate of the nodes' CA (default: the system's CAs)
  --user USER:PASSWORD  credentials for HTTP basic authentication
  --work KIND           write: an INSERT; read: a point SELECT; mixed: SELECTs and UPDATEs in
                        turn; ready: GET /readyz; transfer: a transaction of a SELECT and two
                        UPDATEs, which counts as one request (default write)
  --etcd                the nodes are etcd servers: write and read keys through its JSON gateway
  --hrana               send each statement of write, read or mixed as a Hrana request, on one
                        stream per connection; such reads are linearizable, whatever --level says
  --transaction FORM    of a transfer. deferred or immediate: five Hrana requests, from that form
                        of BEGIN to COMMIT; request: one POST /db/request (default deferred)
  --level LEVEL         read consistency: none, weak, linearizable or strong (default weak)
  --connections N       keep-alive connections, each with one request in flight (default 1)
  --statements N        statements per request (default 1)
  --seconds N           duration of the run (default 5)
  --requests N          stop after N requests instead of after --seconds
  --rate N              open loop at N requests/s; latency counts from when a request was due
                        (default 0: closed loop, where a connection sends after each response)
  --rows N              rows in the table for read, mixed and transfer (default 1000)
  --sql SQL             run this statement instead, on existing tables; its ? is bound to each
                        number from 1 to --rows before any number repeats
  --keys PREFIX         send each write with the Idempotency-Key PREFIX-N; use a new PREFIX for
                        each run
  --log FILE            write one line per request: its start (Unix time) and its latency, both
                        in microseconds
  --server-pid PID      also report this process's CPU time per request
  --disk DIR            measure the disk instead: sequential 4 KiB overwrites, each with fdatasync
  --json                print the results as one JSON object
  --version             print the version and exit
  -h, --help            print this help and exit

Writes go to the table lockstep_bench, which is created if necessary and is not dropped.
Exit code: 0 on success, 1 if a request failed or a node is unreachable, 2 for a usage error.
)";
}

Result<Options> parse_options(const std::vector<std::string>& arguments) {
  Options options;
  const std::map<std::string, std::function<Status(const std::string&)>> with_value = {
      {"--target", [&](auto& v) { return read_targets(v, options); }},
      {"--transaction", [&](auto& v) { return read_transaction(v, options.transaction); }},
      {"--work", [&](auto& v) { return read_work(v, options.work); }},
      {"--level", [&](auto& v) { return read_level(v, options.level); }},
      {"--connections",
       [&](auto& v) { return read_number("--connections", v, 1U, options.connections); }},
      {"--statements",
       [&](auto& v) { return read_number("--statements", v, 1U, options.statements); }},
      {"--seconds", [&](auto& v) { return read_number("--seconds", v, 1U, options.seconds); }},
      {"--requests",
       [&](auto& v) { return read_number<std::uint64_t>("--requests", v, 0, options.requests); }},
      {"--user", [&](auto& v) { return read_text("--user", v, options.user); }},
      {"--ca", [&](auto& v) { return read_text("--ca", v, options.tls.ca_file); }},
      {"--sql", [&](auto& v) { return read_text("--sql", v, options.sql); }},
      {"--keys", [&](auto& v) { return read_text("--keys", v, options.keys); }},
      {"--log", [&](auto& v) { return read_text("--log", v, options.log); }},
      {"--rate", [&](auto& v) { return read_number<std::uint64_t>("--rate", v, 0, options.rate); }},
      {"--rows", [&](auto& v) { return read_number<std::uint64_t>("--rows", v, 1, options.rows); }},
      {"--server-pid",
       [&](auto& v) {
         return read_number<std::uint64_t>("--server-pid", v, 1, options.server_pid);
       }},
      {"--disk",
       [&](auto& v) -> Status {
         options.disk = v;
         return {};
       }},
  };
  std::vector<std::string_view> names;
  for (const auto& [name, setter] : with_value) names.push_back(name);
  const auto given = split_command_line(arguments, names, {"--json", "--etcd", "--hrana"});
  if (!given) return fail(Errc::invalid, given.error().text + " (see -h)");
  for (const auto& [name, value] : *given) {
    if (name.empty())
      return fail(Errc::invalid, "unknown option " + client::without_password(value) + " (see -h)");
    options.help |= name == "--help";
    options.json |= name == "--json";
    options.etcd |= name == "--etcd";
    options.hrana |= name == "--hrana";
    if (with_value.contains(name)) TRY(with_value.at(name)(value));
  }
  if (options.etcd && (!options.sql.empty() || options.statements > 1 ||
                       (options.work != Work::write && options.work != Work::read)))
    return fail(Errc::invalid,
                "--etcd requires --work write or read, without --sql or --statements");
  if (options.hrana && (options.etcd || options.statements > 1 || options.work == Work::ready ||
                        options.work == Work::transfer))
    return fail(Errc::invalid,
                "--hrana requires --work write, read or mixed, without --etcd or --statements");
  if (!options.log.empty() && !options.disk.empty())
    return fail(Errc::invalid, "--log cannot be used with --disk");
  if (!options.keys.empty() && options.work != Work::write)
    return fail(Errc::invalid, "--keys requires --work write");
  if (!options.sql.empty() && options.work != Work::write && options.work != Work::read)
    return fail(Errc::invalid, "--sql requires --work write or read");
  return options;
}

}  // namespace lockstep::bench
