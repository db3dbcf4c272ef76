#include "api/request/request_note.h"

#include <algorithm>
#include <utility>

#include "api/text/user_text.h"
#include "base/duration.h"
#include "base/utf8.h"

namespace lockstep::api {
namespace {

// Of a request's body: enough to know the statement by.
constexpr std::size_t kShownBytes = 500;

bool is_plain(std::string_view id) {
  return !id.empty() && id.size() <= kRequestIdMax &&
         std::ranges::all_of(id, [](char c) { return c > ' ' && c < 0x7f; });
}

// A baton gives access to an open transaction, and a stamp tells a statement's random values, so
// both stay out of the log.
std::string without_secrets(std::string body) {
  for (const std::string_view name : {R"("baton")", R"("stamp")"}) {
    for (std::size_t at = 0; (at = body.find(name, at)) != std::string::npos;) {
      at = body.find_first_not_of(": \t\r\n", at + name.size());
      if (at == std::string::npos || body[at] != '"') continue;
      body.replace(at + 1, body.find('"', at + 1) - at - 1, "...");
    }
  }
  return body;
}

std::string describe(const Request& request) {
  std::string what = request.method + " " + request.target.substr(0, kShownBytes);
  if (request.body.empty()) return what;
  what += " " + without_secrets(request.body.substr(0, kShownBytes));
  if (request.body.size() > kShownBytes)
    what += " (" + std::to_string(request.body.size()) + " bytes in total)";
  return what;
}

class TaggedOutlet final : public Outlet {
 public:
  TaggedOutlet(std::shared_ptr<Outlet> inner, Headers headers)
      : inner_(std::move(inner)), headers_(std::move(headers)) {}
  void begin(Response head) override {
    head.headers.insert(head.headers.end(), headers_.begin(), headers_.end());
    inner_->begin(std::move(head));
  }
  bool put(std::string piece) override { return inner_->put(std::move(piece)); }
  bool has_room() override { return inner_->has_room(); }
  void close() override { inner_->close(); }

 private:
  const std::shared_ptr<Outlet> inner_;
  const Headers headers_;
};

}  // namespace

std::unique_ptr<RequestNote> RequestNote::make(const HandlerOptions& options,
                                               const Request& request, bool asks_for_sql,
                                               std::string_view q) {
  const std::string* id = nullptr;
  for (const auto& [name, value] : request.headers)
    if (name == "x-request-id" && is_plain(value)) id = &value;
  const bool may_be_slow =
      asks_for_sql && options.log != nullptr && options.slow_query > Duration{};
  // Such a query is not refused: it is the right way to match stored text that is not UTF-8 either.
  const Status encoding = asks_for_sql && !is_valid_utf8(q) ? check_utf8(q) : Status();
  if (id == nullptr && !may_be_slow && encoding) return nullptr;
  std::unique_ptr<RequestNote> note(new RequestNote);
  if (id != nullptr) {
    note->id_ = *id;
    note->headers_.emplace_back("X-Request-Id", *id);
  }
  if (!encoding)
    note->headers_.emplace_back("Warning", "199 - \"parameter q: " + encoding.error().text + '"');
  if (may_be_slow) {
    note->log_ = options.log;
    note->slow_ = options.slow_query;
    note->what_ = describe(request);
  }
  return note;
}

void RequestNote::finish(Response& response, Duration took) const {
  response.headers.insert(response.headers.end(), headers_.begin(), headers_.end());
  if (slow_ == Duration{} || took < slow_) return;
  log_->write(LogLevel::warning, "slow",
              "request took " + lockstep::to_string(took) + ", status " +
                  std::to_string(response.status) + (id_.empty() ? "" : ", id " + id_) + ": " +
                  what_);
}

std::shared_ptr<Outlet> RequestNote::tag(std::shared_ptr<Outlet> outlet) const {
  if (!outlet || headers_.empty()) return outlet;
  return std::make_shared<TaggedOutlet>(std::move(outlet), headers_);
}

}  // namespace lockstep::api
