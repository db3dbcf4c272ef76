#include "api/request/session_headers.h"

#include <fmt/format.h>

#include <charconv>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/request/client_options.h"
#include "api/request/identity.h"
#include "api/text/user_text.h"
#include "base/bugs.h"
#include "node/read/read_session.h"
#include "node/stream/streams.h"

namespace lockstep::api {
namespace {

constexpr std::size_t kShownLevelBytes = 64;

// Returns nullopt if the position is missing, malformed or of another cluster.
std::optional<LogIndex> index_from_client(const Request& request, std::string_view cluster) {
  const std::string* const header = find_header(request.headers, kPositionHeader);
  const std::size_t dot = header != nullptr ? header->find('.') : std::string::npos;
  if (dot == std::string::npos) return std::nullopt;
  if (std::string_view(*header).substr(0, dot) != cluster &&
      !LOCKSTEP_BUG(foreign_position_trusted))
    return std::nullopt;
  LogIndex index;
  const char* const end = header->data() + header->size();
  const auto parsed = std::from_chars(header->data() + dot + 1, end, index.value);
  return parsed.ec == std::errc() && parsed.ptr == end ? std::optional(index) : std::nullopt;
}

struct PositionWriter {
  std::string cluster;
  std::shared_ptr<const node::ReadSession> session;

  void add_to(Response& response) const {
    if (const std::optional<LogIndex> index = session->for_response())
      response.headers.emplace_back("X-Lockstep-Position",
                                    fmt::format("{}.{}", cluster, index->value));
  }
};

// A result in parts sends its headers while its read is still running.
class PositionOutlet final : public Outlet {
 public:
  PositionOutlet(std::shared_ptr<Outlet> inner, PositionWriter writer)
      : inner_(std::move(inner)), writer_(std::move(writer)) {}

  void begin(Response head) override {
    writer_.add_to(head);
    inner_->begin(std::move(head));
  }
  bool put(std::string piece) override { return inner_->put(std::move(piece)); }
  bool has_room() override { return inner_->has_room(); }
  void close() override { inner_->close(); }

 private:
  const std::shared_ptr<Outlet> inner_;
  const PositionWriter writer_;
};

void report_position(Exchange& exchange, PositionWriter writer) {
  std::shared_ptr<Outlet> outlet = exchange.responder.outlet();
  if (outlet != nullptr) outlet = std::make_shared<PositionOutlet>(std::move(outlet), writer);
  exchange.responder = Responder(
      [inner = std::move(exchange.responder),
       writer = std::move(writer)](Response&& response) mutable {
        // An abandoned request may still commit.
        if (!response.is_broken) writer.add_to(response);
        inner.answer(std::move(response));
      },
      std::move(outlet));
}

}  // namespace

Status begin_read_session(Exchange& exchange) {
  if (exchange.read_session != nullptr) return {};
  Context& context = exchange.context;
  const std::string* const level = find_header(exchange.request.headers, kReadLevelHeader);
  const bool wants_session_reads = level != nullptr && *level == "session";
  if (level != nullptr && !wants_session_reads && *level != "linearizable")
    return fail(Errc::invalid,
                fmt::format("unknown X-Lockstep-Read-Level \"{}\"; use session or linearizable",
                            escape_controls(level->substr(0, kShownLevelBytes))));
  const bool has_positions = level != nullptr &&
                             context.node.cluster_version() >= wire::kLatencyVersion &&
                             !cluster_text(context).empty();
  if (level != nullptr)
    exchange.read_session = context.node.streams().new_read_session(
        wants_session_reads,
        has_positions ? index_from_client(exchange.request, cluster_text(context)) : std::nullopt);
  if (has_positions) {
    report_position(exchange, {.cluster = cluster_text(context), .session = exchange.read_session});
  } else {
    // If the request is passed on, the other node must not act on the headers either.
    std::erase_if(exchange.request.headers, [](const auto& header) {
      return header.first == kReadLevelHeader || header.first == kPositionHeader;
    });
  }
  return {};
}

void forget_position(Exchange& exchange) {
  if (exchange.read_session != nullptr) exchange.read_session->forget();
}

}  // namespace lockstep::api
