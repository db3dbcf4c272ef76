#include "api/request/request_note.h"

#include <algorithm>
#include <utility>

#include "api/text/go_format.h"

namespace lockstep::api {
namespace {

// Of a request's body: enough to know the statement by.
constexpr std::size_t kShownBytes = 500;

bool is_plain(std::string_view id) {
  return !id.empty() && id.size() <= kRequestIdMax &&
         std::ranges::all_of(id, [](char c) { return c > ' ' && c < 0x7f; });
}

std::string describe(const Request& request) {
  std::string what = request.method + " " + request.target.substr(0, kShownBytes);
  if (request.body.empty()) return what;
  what += " " + request.body.substr(0, kShownBytes);
  if (request.body.size() > kShownBytes)
    what += " (" + std::to_string(request.body.size()) + " bytes in total)";
  return what;
}

class TaggedOutlet final : public Outlet {
 public:
  TaggedOutlet(std::shared_ptr<Outlet> inner, std::string id)
      : inner_(std::move(inner)), id_(std::move(id)) {}
  void begin(Response head) override {
    head.headers.emplace_back("X-Request-Id", id_);
    inner_->begin(std::move(head));
  }
  bool put(std::string piece) override { return inner_->put(std::move(piece)); }
  void close() override { inner_->close(); }

 private:
  const std::shared_ptr<Outlet> inner_;
  const std::string id_;
};

}  // namespace

std::unique_ptr<RequestNote> RequestNote::make(const HandlerOptions& options,
                                               const Request& request, bool asks_for_sql) {
  const std::string* id = nullptr;
  for (const auto& [name, value] : request.headers)
    if (name == "x-request-id" && is_plain(value)) id = &value;
  const bool may_be_slow =
      asks_for_sql && options.log != nullptr && options.slow_query > Duration{};
  if (id == nullptr && !may_be_slow) return nullptr;
  std::unique_ptr<RequestNote> note(new RequestNote);
  if (id != nullptr) note->id_ = *id;
  if (may_be_slow) {
    note->log_ = options.log;
    note->slow_ = options.slow_query;
    note->what_ = describe(request);
  }
  return note;
}

void RequestNote::finish(Response& response, Duration took) const {
  if (!id_.empty()) response.headers.emplace_back("X-Request-Id", id_);
  if (slow_ == Duration{} || took < slow_) return;
  log_->write(LogLevel::warning, "slow",
              "request took " + format_duration(took) + ", status " +
                  std::to_string(response.status) + (id_.empty() ? "" : ", id " + id_) + ": " +
                  what_);
}

std::shared_ptr<Outlet> RequestNote::tag(std::shared_ptr<Outlet> outlet) const {
  if (!outlet || id_.empty()) return outlet;
  return std::make_shared<TaggedOutlet>(std::move(outlet), id_);
}

}  // namespace lockstep::api
