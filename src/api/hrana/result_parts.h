// Renders the result of a statement on the worker that reads it.
//
// With an outlet, it also sends the first rows of a large result while they are read, one JSON
// array to a line. The ordinary response follows as the last line, and has the remaining rows. If
// that reports an error for the statement, the client discards the other lines.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/hrana/results.h"
#include "api/http/message.h"
#include "sql/result_stream.h"

namespace lockstep::api::hrana {

class ResultParts final : public sql::ResultStream {
 public:
  explicit ResultParts(const ResultFormat& format) : format_(format) {}
  void send_parts_to(std::shared_ptr<Outlet> outlet, std::shared_ptr<const Headers> common_headers);

  // A reader gives a stream's statement only rows that it may send, so there is nothing to forget.
  void begin() override {}
  bool take(const sql::CommandResult& part, bool goes_on, bool may_send) override;
  [[nodiscard]] bool takes_parts() const override { return outlet_ != nullptr; }
  void offer_outcome(sql::StatementOutcome& outcome) override;
  void end() override {
    if (outlet_) outlet_->close();
  }

  // The event loop may call these once the statement has ended.
  std::optional<std::string> take_rendered() { return std::exchange(rendered_, std::nullopt); }
  [[nodiscard]] bool has_sent() const { return has_sent_; }
  [[nodiscard]] bool lacked_memory() const { return lacked_memory_; }

 private:
  const ResultFormat format_;
  std::shared_ptr<Outlet> outlet_;
  std::shared_ptr<const Headers> common_headers_;
  std::optional<std::string> rendered_;
  bool has_sent_ = false;
  bool lacked_memory_ = false;
};

}  // namespace lockstep::api::hrana
