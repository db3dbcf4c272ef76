// The conflicts that the leader has found when it repeated transactions. Drivers retry on a new
// stream, so a conflict is connected with the next one only by its statement's text and by its
// subject. The subject is the row that another transaction had changed, or the statement with its
// arguments if no such row is known.
//
// A subject that keeps conflicting becomes hot, and so does a text that conflicts on many subjects.
// For a while, the transactions that have either then keep the writer.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/blob.h"
#include "base/time.h"
#include "node/stream/stream_types.h"

namespace lockstep::node {

class ConflictLog {
 public:
  // Counts a conflict that keeping the writer would not have prevented.
  void count(const Blob& command, TimePoint now);
  // Counts one that it would have prevented. Without `row` the subject is the command.
  void blame(const Blob& command, std::optional<sql::RowId> row, TimePoint now);
  // The same for a command whose new row was overtaken. Each such row is another subject.
  void blame_insert(const Blob& command, TimePoint now);
  // A transaction with these statements and rows has committed.
  void committed(std::span<const sql::RecordedStatement> statements,
                 std::span<const sql::ChangedRow> rows);

  [[nodiscard]] bool is_any_hot(TimePoint now) const { return now < hot_until_; }
  [[nodiscard]] bool is_hot(const Blob& command, TimePoint now) const;
  // Sorted. It also has the hot subjects that are no rows.
  [[nodiscard]] std::vector<sql::RowId> hot_rows(TimePoint now) const;
  // The most frequent come first.
  [[nodiscard]] std::vector<StreamsStatus::Conflict> list(TimePoint now) const;

 private:
  struct Heat {
    TimePoint last = {};
    unsigned score = 0;  // Each conflict raises it, and each commit lowers it a little.
    TimePoint hot_until = {};
  };
  struct Text {
    Heat heat = {};
    std::uint64_t conflicts = 0;
    TimePoint subject_hot_until = {};
  };

  Text& counted(const Blob& command, TimePoint now);
  void raise(Heat& heat, unsigned conflicts_to_heat, TimePoint now);

  std::map<std::string, Text, std::less<>> texts_;
  std::map<std::uint64_t, Heat> subjects_;
  TimePoint hot_until_ = {};
};

}  // namespace lockstep::node
