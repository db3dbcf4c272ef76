// The transaction of a stream as its client sees it. This class counts how each transaction ends.
// Event-loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "node/stream/owner/read_only_savepoints.h"
#include "node/stream/stream_types.h"

namespace lockstep::node {

class ClientTransaction {
 public:
  enum class Mode : std::uint8_t {
    autocommit,
    reading,  // In a transaction that has not written.
    writing,
    failed,    // The server has rolled the transaction back, and the client has not ended it.
    reported,  // It has failed, and a reply has told the client so.
  };

  // `ended` outlives this object. With `lost`, it begins in Mode::failed.
  ClientTransaction(StreamsStatus::Ended& ended, std::optional<StreamError> lost);

  [[nodiscard]] Mode mode() const { return mode_; }
  [[nodiscard]] bool is_autocommit() const { return mode_ == Mode::autocommit; }
  [[nodiscard]] bool is_reading() const { return mode_ == Mode::reading; }
  [[nodiscard]] bool is_live() const { return mode_ == Mode::reading || mode_ == Mode::writing; }
  [[nodiscard]] bool has_failed() const { return mode_ == Mode::failed || mode_ == Mode::reported; }
  [[nodiscard]] bool is_read_only() const { return is_read_only_; }
  [[nodiscard]] TimePoint began() const { return began_; }
  // Why the last transaction failed. Precondition: one has.
  [[nodiscard]] const StreamError& failure() const;

  // Precondition: is_autocommit().
  void begin_reading(TimePoint now, bool is_read_only);
  // The statement in progress is a BEGIN READONLY that runs on the writer. Inside a transaction it
  // is going to fail, and changes nothing.
  void expect_read_only();
  // The writer has a transaction. If it is a new one, it began at `began`.
  void continue_writing(TimePoint began);
  // The client or SQLite has ended the transaction. Precondition: is_live().
  void end(bool is_committed);
  // The server has rolled back the transaction, or the statements that were to begin it.
  void fail(const StreamError& why);
  // The client has ended its failed transaction, if it had one. Precondition: !is_live().
  void leave();
  // The client begins another transaction instead. Precondition: Mode::reported.
  void start_over();
  // Is called for each reply to a statement.
  void note_reply(const StatementReply& reply);
  // See ReadOnlySavepoints::execute(). Returns nullopt outside a read-only transaction.
  std::optional<StatementReply> execute_savepoint(std::string_view sql);

 private:
  StreamsStatus::Ended& ended_;
  Mode mode_;
  TimePoint began_ = {};
  bool is_read_only_ = false;
  std::optional<StreamError> failure_;
  ReadOnlySavepoints savepoints_;
};

}  // namespace lockstep::node
