// JsonStream: the answer to a read, rendered on the lane that reads it. Up to some length it is
// kept, and answered whole; beyond, it goes out piece by piece.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "api/json/json_indent.h"
#include "api/json/json_results.h"
#include "api/request/context.h"
#include "sql/result_stream.h"

namespace lockstep::api {

class JsonStream final : public sql::ResultStream {
 public:
  // `context` outlives it. Without an `outlet` nothing can be sent: what is too long for one answer
  // ends the query.
  JsonStream(const Context& context, const RenderOptions& options, std::shared_ptr<Outlet> outlet);

  void begin() override;
  bool take(const sql::CommandResult& part, bool goes_on, bool may_send) override;
  [[nodiscard]] std::uint64_t kept_bytes() const override { return out_.size(); }
  void offer_rest(sql::CommandResult& rest) override;
  void end() override;

  // Once the query has ended, on any turn: whether it took anything, and if so, whether some of it
  // has been sent, or would have had to be.
  [[nodiscard]] bool has_taken() const { return has_taken_; }
  [[nodiscard]] bool has_sent() const { return has_sent_; }
  [[nodiscard]] bool is_too_long() const { return is_too_long_; }
  // It has taken all rows at once, so finish() has little to do.
  [[nodiscard]] bool is_short() const { return is_short_; }
  // The rest of the body, or all of it if nothing was sent, with the results that it did not take.
  // Errors as of render(); Errc::unknown: what was sent is not what the query answers.
  Result<std::string> finish(const Envelope& rest);

 private:
  Status send(std::string& written);
  bool put_indented(std::string_view json);

  const Context& context_;
  const RenderOptions options_;
  const std::shared_ptr<Outlet> outlet_;
  std::string out_;
  std::optional<ResultsWriter> writer_;  // once it has taken something
  JsonIndenter indenter_;
  Status state_;
  bool may_send_ = false;
  bool has_taken_ = false;
  bool has_sent_ = false;
  bool is_too_long_ = false;
  bool is_short_ = false;
};

}  // namespace lockstep::api
