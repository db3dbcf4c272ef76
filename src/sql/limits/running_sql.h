// The text of the client's statement that this thread is preparing or stepping, for the report of a
// crash. It never holds the values of parameters.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include "sql/limits/per_thread.h"

namespace lockstep::sql {

// Marks a text as running, for a scope. The text ends at a NUL or after `bytes_max`.
class RunningSql {
 public:
  explicit RunningSql(const char* text, std::size_t bytes_max = SIZE_MAX)
      : text_(text),
        bytes_max_(bytes_max),
        outer_(std::exchange(per_thread<const RunningSql>(), this)) {}
  ~RunningSql() { per_thread<const RunningSql>() = outer_; }
  RunningSql(const RunningSql&) = delete;
  RunningSql& operator=(const RunningSql&) = delete;

  // Null if there is none. A signal handler may call these.
  static const RunningSql* of_this_thread() { return per_thread<const RunningSql>(); }
  // Returns NUL at the end of the text. Do not ask beyond that.
  [[nodiscard]] char at(std::size_t offset) const {
    return text_ != nullptr && offset < bytes_max_ ? text_[offset] : '\0';
  }

 private:
  const char* const text_;
  const std::size_t bytes_max_;
  const RunningSql* const outer_;
};

}  // namespace lockstep::sql
