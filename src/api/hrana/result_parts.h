// Sends the first rows of a large result while a worker reads it, one JSON array to a line. The
// ordinary response follows as the last line, and has the remaining rows. If that reports an error
// for the statement, the client discards the other lines.
#pragma once

#include <memory>

#include "api/http/message.h"
#include "sql/result_stream.h"

namespace lockstep::api::hrana {

class ResultParts final : public sql::ResultStream {
 public:
  ResultParts(std::shared_ptr<Outlet> outlet, std::shared_ptr<const Headers> common_headers,
              bool has_exact_text);

  // A reader gives a stream's statement only rows that it may send, so there is nothing to forget.
  void begin() override {}
  bool take(const sql::CommandResult& part, bool goes_on, bool may_send) override;
  void end() override { outlet_->close(); }

  // The event loop may call these two once the statement has ended.
  [[nodiscard]] bool has_sent() const { return has_sent_; }
  [[nodiscard]] bool lacked_memory() const { return lacked_memory_; }

 private:
  const std::shared_ptr<Outlet> outlet_;
  const std::shared_ptr<const Headers> common_headers_;
  const bool has_exact_text_;
  bool has_sent_ = false;
  bool lacked_memory_ = false;
};

}  // namespace lockstep::api::hrana
