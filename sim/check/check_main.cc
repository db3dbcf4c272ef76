// lockstep-check: judges recorded histories. Exit 0 valid, 1 invalid, 2 unknown, 3 bad input; with
// several files the worst (3, then 1, then 2). The only part of the checkers that reads a clock.
#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/flags/command_line.h"
#include "base/no_memory.h"
#include "base/utf8.h"
#include "base/version.h"
#include "sim/check/evidence.h"
#include "sim/check/foreign.h"
#include "sim/check/history/encoding.h"
#include "sim/check/history/history_text.h"
#include "sim/check/history/printable.h"
#include "sim/check/history_parse.h"
#include "sim/check/levels/levels.h"
#include "sim/check/linear/linear.h"
#include "sim/check/txn/isolation.h"

namespace lockstep::check {

namespace {

constexpr std::string_view kUsage = R"(Usage: lockstep-check [options] FILE...
Checks recorded client histories for linearizability, read consistency or transaction isolation.
  --model M         linearizability: register, cas-register (default), mutex, kv, multi-register
                    read levels against the committed log: levels (jsonl with commit lines)
                    transaction isolation: list-append (Jepsen events)
  --isolation I     the level that decides the list-append verdict: strict-serializable (default),
                    strong-session-serializable, serializable, snapshot-isolation,
                    repeatable-read, read-committed or read-uncommitted; all are reported
  --porcupine       use the external checker Porcupine instead of the built-in one
  --knossos         use the external checker Knossos, or Elle for list-append
  --format F        edn, etcdlog, kvtxt or jsonl (default: detected from the first event)
  --init V          initial value of every key (default nil)
  --failed-cas W    what a failed cas means in edn: nothing (default), or missed: the value differed
  --time-limit S    seconds per file, after which the verdict is unknown (default 60)
  --steps-max N     search steps per key, after which the verdict is unknown; reproducible
  --no-minimise     do not shrink the counterexample
  --json            print one JSON object per file
  --version         print the version and commit
  -h, --help        print this help
Exit status: 0 valid, 1 invalid, 2 unknown (a limit was reached, or there is nothing to check),
3 bad input, bad usage, or the external checker could not be run.
)";

constexpr int kBadInput = 3;

// What is asked of a history.
enum class Question { linearizable, levels, isolation };

struct Options {
  Question question = Question::linearizable;
  Model model = Model::cas_register;
  Isolation isolation = Isolation::strict_serializable;
  std::optional<Format> format;
  Value initial;
  ParseOptions parse;
  double time_limit = 60;
  Limits limits;
  std::optional<Foreign> foreign;
  bool json = false;
  std::vector<std::string> files;
};

struct Report {
  int exit = 0;
  std::string verdict;
  std::string words;
  double parse_ms = 0;
  double check_ms = 0;
  std::string fields;  // more members of the JSON object
};

std::optional<Model> model_of(std::string_view name) {
  if (name == "register") return Model::reg;
  if (name == "cas-register") return Model::cas_register;
  if (name == "mutex") return Model::mutex;
  if (name == "kv") return Model::kv;
  if (name == "multi-register") return Model::multi_register;
  return std::nullopt;
}

std::optional<Format> format_of(std::string_view name) {
  if (name == "edn") return Format::edn;
  if (name == "etcdlog") return Format::etcdlog;
  if (name == "kvtxt") return Format::kvtxt;
  if (name == "jsonl") return Format::jsonl;
  return std::nullopt;
}

// An error text, or nothing.
std::optional<std::string> take_option(std::string_view name, std::string_view value,
                                       Options& options) {
  const std::string text(value);
  if (name.empty()) {
    options.files.push_back(text);
  } else if (name == "--json") {
    options.json = true;
  } else if (name == "--porcupine" || name == "--knossos") {
    options.foreign = name == "--knossos" ? Foreign::knossos : Foreign::porcupine;
  } else if (name == "--no-minimise") {
    options.limits.minimise_steps_max = 0;
  } else if (name == "--model") {
    const auto model = model_of(value);
    options.question = value == "levels"        ? Question::levels
                       : value == "list-append" ? Question::isolation
                                                : Question::linearizable;
    if (options.question == Question::linearizable && !model) return "unknown model: " + text;
    if (model) options.model = *model;
  } else if (name == "--isolation") {
    const auto isolation = isolation_from_name(value);
    if (!isolation) return "unknown isolation level: " + text;
    options.isolation = *isolation;
  } else if (name == "--format") {
    options.format = format_of(value);
    if (!options.format) return "unknown format: " + text;
  } else if (name == "--init") {
    options.initial = value == "nil" ? Value() : Value(text);
  } else if (name == "--failed-cas") {
    if (value != "nothing" && value != "missed") {
      return "--failed-cas takes \"nothing\" or \"missed\", not \"" + text + "\"";
    }
    options.parse.failed_cas_missed = value == "missed";
  } else if (name == "--time-limit" || name == "--steps-max") {
    char* end = nullptr;
    const double number = std::strtod(text.c_str(), &end);
    if (text.empty() || *end != '\0' || !(number >= 0) || number > 1e18) {
      return fmt::format("{} takes a non-negative number, not \"{}\"", name, text);
    }
    if (name == "--time-limit") {
      options.time_limit = number;
    } else {
      options.limits.steps_max = static_cast<std::uint64_t>(number);
    }
  }
  return std::nullopt;
}

double elapsed_ms(std::chrono::steady_clock::time_point since) {
  return std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - since)
      .count();
}

unsigned seconds_of(const Options& options) {
  return static_cast<unsigned>(std::clamp(options.time_limit, 1.0, 1e6));
}

Report bad_input(std::string text) {
  return {.exit = kBadInput,
          .verdict = "error",
          .words = std::move(text) + "\n",
          .parse_ms = 0,
          .check_ms = 0,
          .fields = {}};
}

Report nothing_to_check(const std::string& reason) {
  Report out;
  out.exit = static_cast<int>(Verdict::unknown);
  out.verdict = verdict_name(Verdict::unknown);
  out.words = reason + "\n";
  out.fields =
      fmt::format(R"(,"reason":{},"words":{})", json_string(reason), json_string(out.words));
  return out;
}

Report judge_linear(const History& history, const Options& options, const Limits& limits) {
  const History part = exact_part(history, options.model != Model::multi_register);
  const auto result = check_linear(part, options.model, options.initial, limits);
  if (!result) return bad_input(result.error().text);
  Report out;
  out.verdict = verdict_name(result->verdict);
  out.exit = static_cast<int>(result->verdict);
  out.fields = fmt::format(R"(,"objects":{},"operations":{},"steps":{})", result->objects,
                           result->operations, result->steps);
  if (result->verdict == Verdict::unknown) {
    out.words = result->reason + "\n";
    out.fields += fmt::format(R"(,"reason":{})", json_string(result->reason));
  }
  if (result->failure) {
    out.words = result->failure->words;
    out.fields +=
        fmt::format(R"(,"key":{},"failed_operation":{},"core":[{}],"words":{})",
                    json_string(to_valid_utf8(result->failure->object)), result->failure->failed,
                    fmt::join(result->failure->core, ","), json_string(result->failure->words));
  }
  return out;
}

Report judge_levels(const History& history, const Options& options) {
  const auto result = check_levels(history, options.initial);
  if (!result) return bad_input(result.error().text);
  Report out;
  out.exit = result->violation_count == 0 ? 0 : 1;
  out.verdict = out.exit == 0 ? "valid" : "invalid";
  out.words = describe(*result);
  out.fields = fmt::format(R"(,"violations":{},"words":{})", result->violation_count,
                           json_string(out.words));
  return out;
}

Report foreign_report(Opinion opinion) {
  Report out;
  out.exit = opinion.exit;
  out.verdict =
      opinion.exit == kBadInput ? "error" : verdict_name(static_cast<Verdict>(opinion.exit));
  out.words = std::move(opinion.words);
  out.fields = fmt::format(R"(,"words":{})", json_string(out.words));
  return out;
}

Report judge_isolation(std::string_view text, const Options& options,
                       std::chrono::steady_clock::time_point start) {
  const auto history = parse_lists(text);
  if (!history) return bad_input(history.error().text);
  if (options.foreign) {
    if (const auto reason = lacks_evidence(*history)) return nothing_to_check(*reason);
    return foreign_report(ask(*options.foreign, {*history}, seconds_of(options)));
  }
  Report out;
  out.parse_ms = elapsed_ms(start);
  const auto begin = std::chrono::steady_clock::now();
  IsolationResult result = check_isolation(*history);
  if (const auto reason = lacks_evidence(*history)) result = {.levels = {}, .reason = *reason};
  out.check_ms = elapsed_ms(begin);
  const Verdict verdict = result.at(options.isolation).verdict;
  out.exit = static_cast<int>(verdict);
  out.verdict = verdict_name(verdict);
  out.words = describe(result, options.isolation);
  out.fields = fmt::format(R"(,"transactions":{},"isolation":{{)", history->transactions.size());
  for (std::size_t i = 0; i < kIsolations; ++i) {
    std::vector<std::string> names;
    for (const Finding& finding : result.levels[i].findings) {
      names.push_back(json_string(anomaly_name(finding.anomaly)));
    }
    out.fields += fmt::format(R"({}"{}":{{"verdict":"{}","anomalies":[{}]}})", i == 0 ? "" : ",",
                              isolation_name(static_cast<Isolation>(i)),
                              verdict_name(result.levels[i].verdict), fmt::join(names, ","));
  }
  out.fields += fmt::format(R"(}},"words":{})", json_string(out.words));
  return out;
}

Result<std::string> read_history(const std::string& file) {
  std::ifstream in(file, std::ios::binary);
  std::string bytes;
  std::array<char, 65536> buffer;
  while (in.read(buffer.data(), buffer.size()), in.gcount() > 0) {
    bytes.append(buffer.data(), static_cast<std::size_t>(in.gcount()));
  }
  if (!in.eof()) {
    return fail(Errc::io, fmt::format("cannot read the file: {}", std::strerror(errno)));
  }
  return decode_history_file(bytes);
}

Report judge_file(const std::string& file, const Options& options) {
  const auto start = std::chrono::steady_clock::now();
  const auto contents = read_history(file);
  if (!contents) return bad_input(contents.error().text);
  const std::string& text = *contents;
  if (options.question == Question::isolation) return judge_isolation(text, options, start);
  ParseOptions parse = options.parse;
  // Where the object never is nil, a read of nil is one whose result was not recorded.
  parse.nil_reads_unknown = options.initial.has_value();
  const auto history = parse_history(text, options.format.value_or(guess_format(text)), parse);
  if (!history) return bad_input(history.error().text);
  const bool of_levels = options.question == Question::levels;
  if (const auto reason = lacks_evidence(*history, of_levels)) return nothing_to_check(*reason);
  if (const auto note = of_levels ? std::nullopt : unchecked_reads(*history)) {
    fmt::print(stderr, "lockstep-check: {}: {}\n", printable(file), *note);
  }
  if (options.foreign) {
    return foreign_report(
        ask(*options.foreign, options.model, options.initial, {*history}, seconds_of(options)));
  }
  const double parse_ms = elapsed_ms(start);

  const auto begin = std::chrono::steady_clock::now();
  Limits limits = options.limits;
  limits.stop = [begin, seconds = options.time_limit] {
    return elapsed_ms(begin) > 1000 * seconds;
  };
  Report out = options.question == Question::levels ? judge_levels(*history, options)
                                                    : judge_linear(*history, options, limits);
  out.parse_ms = parse_ms;
  out.check_ms = elapsed_ms(begin);
  return out;
}

int run(int argc, char** argv) {
  Options options;
  const auto refuse = [](const std::string& error) {
    fmt::print(stderr, "lockstep-check: {}\n{}", printable(error), kUsage);
    return kBadInput;
  };
  const auto given = split_command_line(std::vector<std::string>(argv + 1, argv + argc),
                                        {"--model", "--isolation", "--format", "--init",
                                         "--failed-cas", "--time-limit", "--steps-max"},
                                        {"--json", "--porcupine", "--knossos", "--no-minimise"});
  if (!given) return refuse(given.error().text);
  for (const auto& [name, value] : *given) {
    if (name == "--help") {
      fmt::print("{}", kUsage);
      return 0;
    }
    if (const auto error = take_option(name, value, options)) return refuse(*error);
  }
  if (options.files.empty()) {
    fmt::print(stderr, "{}", kUsage);
    return kBadInput;
  }
  if (options.foreign && (options.question == Question::levels ||
                          options.isolation != Isolation::strict_serializable)) {
    fmt::print(stderr,
               "lockstep-check: --porcupine and --knossos support neither --model levels nor an "
               "--isolation other than strict-serializable\n");
    return kBadInput;
  }
  int worst = 0;
  const auto severity = [](int exit) { return exit == 3 ? 3 : exit == 1 ? 2 : exit == 2 ? 1 : 0; };
  for (const std::string& file : options.files) {
    Report report;
    if (!if_there_is_memory([&] { report = judge_file(file, options); }))
      report = nothing_to_check("out of memory; allow more (ulimit -v), or shorten the history");
    if (severity(report.exit) > severity(worst)) worst = report.exit;
    if (options.json) {
      fmt::print(R"({{"file":{},"verdict":"{}","parse_ms":{:.3f},"check_ms":{:.3f}{})",
                 json_string(to_valid_utf8(file)), report.verdict, report.parse_ms, report.check_ms,
                 report.fields);
      if (report.exit == kBadInput) fmt::print(R"(,"error":{})", json_string(report.words));
      fmt::print("}}\n");
    } else {
      fmt::print("{}: {}\n{}", printable(file), report.verdict, report.words);
    }
  }
  return worst;
}

}  // namespace

}  // namespace lockstep::check

int main(int argc, char** argv) {
  if (lockstep::asks_for_version(argc, argv)) {
    std::fputs(lockstep::version_text("lockstep-check").c_str(), stdout);
    return 0;
  }
  return lockstep::check::run(argc, argv);
}
