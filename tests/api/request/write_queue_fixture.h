// A write queue whose batches a test answers by hand.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "api/request/write_queue.h"
#include "tests/manual_turns.h"

namespace lockstep::api {

using Strings = std::vector<std::string>;
using Outcomes = std::vector<WriteQueue::Outcome>;

class WriteQueueTest : public testing::Test, public LogSink {
 protected:
  void begin(WriteQueue::Options options = {}) {
    options.name = "q";
    queue_.emplace(std::move(options));
    attach();
  }
  void attach() {
    queue_->attach(
        clock_, turns_,
        [this](std::string command, node::AnswerFn done) {
          sent_.push_back(std::move(command));
          answers_.push_back(std::move(done));
        },
        [](env::Task work, env::Task done) {
          work();
          done();
        },
        [this] { return committed_; }, this);
  }
  // A request of one statement for each text.
  std::uint64_t put(const Strings& texts, bool transaction = false) {
    wire::CommandWriter writer(wire::CommandKind::execute, transaction, false, {});
    for (const std::string& text : texts) writer.statement(text);
    return queue_->put(writer.take(), [this](const WriteQueue::Outcome& outcome) {
      outcomes_.push_back(outcome);
    });
  }
  [[nodiscard]] wire::Command sent(std::size_t i) const {
    return wire::decode_command(sent_.at(i)).value();
  }
  // "a b" with a '!' in front if it is a transaction.
  [[nodiscard]] Strings texts() const {
    Strings all;
    for (std::size_t i = 0; i < sent_.size(); ++i) {
      const wire::Command command = sent(i);
      std::string line;
      for (const auto& statement : command.statements)
        line += (line.empty() ? "" : " ") + std::string(statement.sql);
      if (command.transaction) line = "!" + line;
      all.push_back(line);
    }
    return all;
  }
  void answer(Result<node::Answer> said) {
    auto done = std::move(answers_.front());
    answers_.pop_front();
    done(std::move(said));
    turns_.run_for(Duration::zero());
  }
  // All statements succeeded, or the last one failed: what is behind it in a transaction is not
  // tried.
  void answer_ok(std::size_t statements, std::uint64_t index) {
    node::Answer done;
    done.result.statements.resize(statements);
    done.raft_index = {index};
    answer(std::move(done));
  }
  void answer_failed(std::size_t statement, const std::string& text, std::uint64_t index) {
    node::Answer done;
    done.result.statements.resize(statement);
    done.result.statements.push_back(sql::error_result(text, false));
    done.raft_index = {index};
    answer(std::move(done));
  }
  void answer_failed_whole(const std::string& text) {
    node::Answer done;
    done.result.error = text;
    done.raft_index = {1};
    answer(std::move(done));
  }
  void write(LogLevel level, std::string_view, std::string_view line) override {
    if (level == LogLevel::error) errors_.emplace_back(line);
  }

  LogIndex committed_;
  Strings errors_;
  ManualClock clock_;
  ManualTurns turns_{clock_};
  std::vector<std::string> sent_;
  std::deque<node::AnswerFn> answers_;
  Outcomes outcomes_;
  std::optional<WriteQueue> queue_;
};

}  // namespace lockstep::api
