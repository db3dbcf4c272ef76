// GET /db/hash: the hash of this node's database, for people who compare two nodes. Without ?index
// it says where the node stands, and with which hash; with it, the hash at just that index, once it
// is applied. Any node answers for itself, whatever its state.
#include "base/hash.h"
#include "api/admin/cluster.h"
#include "api/json/json_object.h"
#include "api/request/replies.h"

namespace lockstep::api {
namespace {

std::string point_json(const wire::HashPoint& point) {
  return JsonObject().number("index", point.index.value).text("hash", hex_of(point.hash)).print();
}

void wait_for_hash(Context& context, ExchangePtr exchange, std::optional<LogIndex> index) {
  const Duration left = exchange->started + exchange->params.timeout - context.clock.now();
  const bool last_look = left <= kClientCheck;
  context.node.hash_at(
      index, std::min(left, kClientCheck),
      context.life.guard([&context, index, last_look, exchange = std::move(exchange)](
                             const Result<wire::HashPoint>& point) mutable {
        const bool late = !point && point.error().code == Errc::timeout;
        if (late && !last_look && !exchange->client_left())
          return wait_for_hash(context, std::move(exchange), index);
        if (!point)
          return exchange->responder.answer(text_response(late ? 503 : 404, point.error().text));
        const node::NodeStatus status = context.node.status();
        JsonObject answer;
        answer.text("node_id", status.self.value)
            .number("index", point->index.value)
            .text("hash", hex_of(point->hash))
            .raw("mark", point_json(status.comparison.mark));
        exchange->responder.answer(json_page(*exchange, answer.print()));
      }));
}

}  // namespace

void serve_hash(Context& context, ExchangePtr exchange) {
  std::optional<LogIndex> index;
  if (exchange->params.index) index = LogIndex{*exchange->params.index};
  wait_for_hash(context, std::move(exchange), index);
}

}  // namespace lockstep::api
