// What the client knows about last_insert_rowid(), changes() and total_changes().
//
// A new stream starts them at 0 on the server. The client's values survive that, but SQL that calls
// one of the functions is refused until the server's value is right again.
#pragma once

#include <span>
#include <string>

#include "client/stream/pipeline.h"

namespace lockstep::client {

class CounterState {
 public:
  [[nodiscard]] const Counters& values() const { return values_; }
  // The next request opens a new stream. The client goes on counting from `values`.
  void note_new_stream(const Counters& values);
  // `has_stream` is false if the stream that gave the reply has been replaced.
  void note(std::span<const Statement* const> sent, const Reply& reply, bool has_stream);

  // Returns the name of a function that the statement calls and whose value is lost, or "".
  [[nodiscard]] std::string lost_in(const Statement& statement) const;
  // Returns the error for such a statement. total_changes() is refused only once, because no
  // statement could make it right again.
  std::string refuse(const Statement& statement);

 private:
  Counters values_;
  std::int64_t total_of_earlier_streams_ = 0;
  CounterSet lost_;
};

}  // namespace lockstep::client
