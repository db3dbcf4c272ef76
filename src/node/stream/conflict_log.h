// The statements whose outcome differed when the leader repeated their transaction, by their text.
// Drivers retry on a new stream, so only the text connects one conflict with the next. A statement
// that keeps conflicting makes its transactions keep the writer for a while.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "node/stream/stream_types.h"

namespace lockstep::node {

class ConflictLog {
 public:
  // `was_suspended`: keeping the writer would have prevented the conflict.
  void conflicted(std::string_view sql, bool was_suspended, TimePoint now);
  // A transaction with this statement has committed.
  void committed(std::string_view sql);
  [[nodiscard]] bool is_empty() const { return statements_.empty(); }
  [[nodiscard]] bool is_any_hot(TimePoint now) const { return now < hot_until_; }
  [[nodiscard]] bool is_hot(std::string_view sql, TimePoint now) const;
  // The most frequent come first.
  [[nodiscard]] std::vector<StreamsStatus::Conflict> list(TimePoint now) const;

 private:
  struct Statement {
    std::uint64_t conflicts = 0;
    TimePoint last = {};
    unsigned score = 0;  // Each conflict raises it, and each commit lowers it a little.
    TimePoint hot_until = {};
  };

  std::map<std::string, Statement, std::less<>> statements_;
  TimePoint hot_until_ = {};
};

}  // namespace lockstep::node
