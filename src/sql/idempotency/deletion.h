// Deletion tells from SQL text whether a write is meant to free space: it has a DELETE or a DROP,
// and no INSERT or REPLACE. On full disks, only such a write may store a client's idempotency key
// beyond the disk quota. A wrong guess costs space or causes a refusal, and never affects data.
// The class has no side effects.
#pragma once

#include <string_view>

namespace lockstep::sql {

class Deletion {
 public:
  // Adds one or more statements of the write.
  void add(std::string_view sql);
  [[nodiscard]] bool frees_space() const { return deletes_ && !inserts_; }

 private:
  bool deletes_ = false;
  bool inserts_ = false;
};

}  // namespace lockstep::sql
