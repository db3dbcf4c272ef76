// What a transaction has done so far, as its owner keeps it: the statements with which a leader can
// repeat it, and what the last reply said about it. A record that becomes too large, or that cannot
// be repeated, drops its statements and stays incomplete. Event-loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/instruments.h"
#include "node/stream/step.h"

namespace lockstep::node {

// Counts the memory of all records of a node. Only StreamRecord changes it.
class RecordMemory {
 public:
  static constexpr Tunable<std::size_t> kBytesMax{"all_recorded_bytes_max", std::size_t{64} << 20U};

  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool has_room() const { return bytes_ < kBytesMax(); }
  // A record that had `before` bytes now has `after`.
  void resize(std::size_t before, std::size_t after);

 private:
  std::size_t bytes_ = 0;
};

class StreamRecord {
 public:
  // `memory` outlives the record. `seen` is the snapshot of the transaction's reads, if it has any.
  StreamRecord(RecordMemory& memory, LogIndex seen) : memory_(memory), seen_(seen) {}
  ~StreamRecord() { memory_.resize(bytes_, 0); }
  StreamRecord(const StreamRecord&) = delete;
  StreamRecord& operator=(const StreamRecord&) = delete;

  // Adds a statement that has run on the snapshot. `bytes_max` is the limit for one record.
  // Precondition: !has_written().
  void add_read(sql::RecordedStatement read, std::size_t bytes_max);
  // Adds a step that the leader of `term` has done, and that has left the transaction open.
  // `begins` is TransactionRecord::begins, and counts only for the first step.
  void add_step(const Step& step, const StepReply& reply, Term term, bool begins, TimePoint now);
  // Sets the members of `step` that describe the transaction, except Step::record.
  void describe_in(Step& step, TimePoint now) const;

  [[nodiscard]] const sql::TransactionRecord& transaction() const { return transaction_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool is_complete() const { return is_complete_; }
  // The transaction has run on the writer, so all its further statements must.
  [[nodiscard]] bool has_written() const { return last_step_ != 0; }
  [[nodiscard]] std::uint64_t last_step() const { return last_step_; }
  // The leader of this term has a copy.
  [[nodiscard]] Term term() const { return term_; }

 private:
  void grow(std::size_t bytes);
  void give_up();

  RecordMemory& memory_;
  sql::TransactionRecord transaction_;
  std::size_t bytes_ = 0;
  std::size_t size_of_reads_ = 0;  // Their counted_size().
  bool is_complete_ = true;
  LogIndex seen_;
  std::uint64_t last_step_ = 0;
  bool holds_writer_ = false;
  Term term_;
  Term reserved_in_;
  TimePoint first_write_ = {};
};

}  // namespace lockstep::node
