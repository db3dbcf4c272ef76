// The client of one interactive transaction. It turns a script into Hrana requests, checks each
// response against docs/guide/transactions.md, and decides whether the transaction committed. It
// does no I/O, so the simulator and lockstep-chaos both drive it:
//
//   while (auto send = transaction.next()) transaction.receive(exchange_for(*send));
//   transaction.add_to(record, ...);
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/clients/interactive/hrana_messages.h"
#include "sim/clients/interactive/script.h"
#include "sim/clients/workload.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

class InteractiveTransaction {
 public:
  struct Options {
    std::size_t nodes = 1;
    Duration timeout{};                   // Of one request.
    Duration idle_limit{};                // -transaction-idle-timeout of the nodes.
    std::function<bool()> was_disk_full;  // Since the transaction began.
  };
  struct Send {
    api::Request request;
    std::size_t node = 0;
    Duration pause{};  // Before it is sent.
    Duration timeout{};
  };
  // A response that no correct node gives.
  struct Objection {
    PlacedRule rule;
    std::string text;
  };

  InteractiveTransaction(const Task& task, Options options);

  // Returns nullopt when the transaction is over. Otherwise, receive() must be called next.
  std::optional<Send> next();
  void receive(const Exchange& exchange);

  [[nodiscard]] const Task& task() const { return task_; }
  // The outcome so far, the rows that were read, and the first error.
  [[nodiscard]] const Answer& answer() const { return answer_; }
  [[nodiscard]] const std::optional<Objection>& objection() const { return objection_; }
  // The checks that were made, once for each time.
  [[nodiscard]] const std::vector<Rule>& judged() const { return judged_; }
  // Adds what is known so far, so it may be called while a request is in flight.
  void add_to(Record& record, std::uint64_t process, std::int64_t called,
              std::int64_t returned) const;

 private:
  enum class Phase : std::uint8_t {
    script,
    probe,     // The server has rolled the transaction back, so a statement must fail.
    rollback,  // The client gives up after an error.
    over,
  };
  struct Read {
    const ScriptStatement* statement;
    std::vector<std::int64_t> rows;
  };

  [[nodiscard]] const ScriptRequest& request() const { return script_.requests[position_]; }
  [[nodiscard]] bool request_commits() const;
  [[nodiscard]] bool is_expected(const HranaError& error) const;
  Send script_request();
  void on_reply(const HranaReply& reply, bool is_whole_request_error);
  void on_results(const HranaReply& reply);
  void on_commit_failed(bool may_have_committed);
  void check_total(std::size_t reads);
  void object(PlacedRule rule, const std::string& text);

  const Task task_;
  const Options options_;
  const Script script_;
  Phase phase_ = Phase::script;
  std::size_t position_ = 0;  // In Script::requests.
  std::string baton_;
  std::size_t commits_sent_ = 0;
  bool may_have_committed_ = false;  // By an earlier attempt.
  bool has_begun_ = false;
  bool has_writer_ = false;
  std::vector<Read> reads_;
  std::size_t snapshot_reads_ = 0;  // The first of reads_, which count even without a commit.
  std::map<std::int64_t, std::int64_t> balances_;
  Answer answer_;
  std::optional<Objection> objection_;
  std::vector<Rule> judged_;
};

}  // namespace lockstep::sim
