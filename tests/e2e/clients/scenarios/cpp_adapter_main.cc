// Lets the scenarios use client::Stream. adapters.py describes the protocol. The retry loop is
// here, because the client has none.
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <iostream>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/check.h"
#include "base/duration.h"
#include "base/text/sql_splitter.h"
#include "client/stream/stream.h"
#include "client/url.h"

namespace lockstep::client {
namespace {

constexpr int kConflictsBeforeLocking = 6;

std::string rows_as_json(Spool& rows) {
  std::string json;
  for (Row row; rows.next(row).value();) {
    json += json.empty() ? "[" : ",[";
    for (const Value& value : row) {
      if (value.type == Value::Type::null) json += "null";
      json += (value.type == Value::Type::text ? json_string(value.bytes) : value.bytes) + ',';
    }
    json.back() = ']';
  }
  return '[' + json + ']';
}

class Adapter {
 public:
  explicit Adapter(int interrupts) { options_.waiting.stop = interrupts; }

  std::string respond(const std::string& command, const Json& argument) {
    value_ = "null";
    const Outcome outcome = call(command, argument);
    if (outcome) return R"({"value":)" + value_ + '}';
    constexpr const char* kKinds[] = {"", "error", "retryable", "unknown", "cancelled"};
    return R"({"kind":)" + json_string(kKinds[static_cast<int>(outcome.kind)]) + R"(,"code":)" +
           json_string(outcome.code.text()) + R"(,"message":)" + json_string(outcome.message) +
           R"(,"extended_code":)" + std::to_string(outcome.extended_code) + '}';
  }

 private:
  Outcome call(const std::string& command, const Json& argument) {
    if (command == "connect") return connect(argument);
    if (command == "sql") return run(argument.text);
    if (command == "script") return script(argument.text);
    if (command == "begin") return run("BEGIN");
    if (command == "commit") return run("COMMIT");
    if (command == "transaction" || command == "retry") return transaction(argument, false);
    if (command == "batch") return transaction(argument, true);
    if (command == "describe") return describe(argument.text);
    if (command == "threads") return run_on_threads(argument);
    Outcome outcome;
    if (command == "fork") {
      value_ = succeeds_in_child(argument.text) ? "true" : "false";
    } else if (command == "counters") {
      const auto [rowid, changes, total] = stream_->counters();
      value_ = '[' + std::to_string(rowid) + ',' + std::to_string(changes) + ',' +
               std::to_string(total) + ']';
    } else if (command == "key") {
      outcome = run(argument.text);
      value_ = std::to_string(stream_->counters().last_insert_rowid);
    } else if (command == "rollback") {
      stream_->rollback();
    } else {
      CHECK(command == "close");
      stream_->close();
    }
    return outcome;
  }

  Outcome connect(const Json& given) {
    const auto duration = [&](std::string_view key) {
      return parse_duration(std::string(given.text_of(key)) + 's').value();
    };
    ClusterOptions options{.hosts = {}, .node_timeout = duration("node_timeout")};
    for (const std::string_view address : split_node_list(given.text_of("addresses")))
      options.hosts.push_back(parse_host_port(address).value());
    options.prefers_first = given.text_of("prefer_first") == "true";
    options_.timeout = duration("timeout");
    stream_.reset();
    stream_.emplace(cluster_.emplace(options));
    return given.text_of("foreign_keys") == "true" ? run("PRAGMA foreign_keys = ON") : Outcome{};
  }

  Outcome run(const std::string& sql) {
    return stream_->run(
        Statement(sql), [&](StatementResult&& result) { value_ = rows_as_json(result.rows); },
        options_);
  }

  Outcome describe(const std::string& sql) {
    StatementResult description;
    Outcome outcome = stream_->describe(sql, description, options_);
    std::vector<std::string> facts = description.parameters;
    for (const Column& each : description.columns)
      facts.push_back(each.name + ' ' + each.declared_type + ' ' + each.database + '.' +
                      each.table + '.' + each.origin);
    Json list{Json::Kind::array, {}, {}, {}};
    for (const std::string& fact : facts) list.items.push_back({Json::Kind::string, fact, {}, {}});
    value_ = to_text(list);
    return outcome;
  }

  Outcome run_on_threads(const Json& texts) {
    std::vector<Outcome> outcomes(texts.items.size());
    std::vector<std::thread> threads;
    for (std::size_t i = 0; i < outcomes.size(); ++i)
      threads.emplace_back(
          [&, i] { outcomes[i] = Stream(*cluster_).run(Statement(texts.items[i].text)); });
    for (std::thread& thread : threads) thread.join();
    for (const Outcome& outcome : outcomes)
      if (!outcome) return outcome;
    return {};
  }

  bool succeeds_in_child(const std::string& sql) {
    const pid_t child = ::fork();
    if (child == 0) {
      const Outcome outcome = run(sql);
      stream_->close();
      ::_exit(outcome ? 0 : 1);
    }
    int status = 0;
    CHECK(::waitpid(child, &status, 0) == child && WIFEXITED(status));
    return WEXITSTATUS(status) == 0;
  }

  Outcome script(const std::string& text) {
    SqlSplitter splitter;
    splitter.add(text + "\n;\n");
    std::vector<Statement> statements;
    while (const auto next = splitter.next()) statements.emplace_back(next->sql);
    return stream_->run(statements, {}, options_);
  }

  Outcome transaction(const Json& texts, bool in_one_call) {
    Backoff backoff(options_.timeout);
    for (int conflicts = 0;;) {
      std::vector<Statement> statements;
      statements.emplace_back(conflicts < kConflictsBeforeLocking ? "BEGIN" : "BEGIN EXCLUSIVE");
      for (const Json& text : texts.items) statements.emplace_back(text.text);
      statements.emplace_back("COMMIT");
      Outcome outcome;
      const std::size_t step = in_one_call ? statements.size() : 1;
      for (std::size_t i = 0; outcome && i < statements.size(); i += step)
        outcome = stream_->run(std::span(statements).subspan(i, step), {}, options_);
      stream_->rollback();
      if (outcome.code == client::Code::sqlite_busy_snapshot) ++conflicts;
      if (outcome.kind != Outcome::Kind::no_effect || !backoff.wait(options_.waiting.stop))
        return outcome;
    }
  }

  std::optional<Cluster> cluster_;
  std::optional<Stream> stream_;
  CallOptions options_;
  std::string value_;
};

}  // namespace
}  // namespace lockstep::client

int main() {
  sigset_t signals{};
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  ::sigprocmask(SIG_BLOCK, &signals, nullptr);
  const int interrupts = ::signalfd(-1, &signals, SFD_NONBLOCK);
  lockstep::client::Adapter adapter(interrupts);
  for (std::string line; std::getline(std::cin, line);) {
    const auto request = lockstep::client::parse_json(line).value();
    const std::string response = adapter.respond(request.items.at(0).text, request.items.at(1));
    for (signalfd_siginfo taken{}; ::read(interrupts, &taken, sizeof taken) > 0;) continue;
    std::cout << response << std::endl;
  }
}
