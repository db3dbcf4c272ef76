#include "api/console/replication.h"

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "api/admin/cluster.h"
#include "api/json/json_object.h"
#include "api/request/forwarding.h"
#include "api/request/replies.h"

namespace lockstep::api {
namespace {

std::string progress_json(const Context& context, const NodeId& id) {
  const auto& core = context.node.core();
  JsonObject object;
  object.text("id", id.value);
  const auto contact = core.last_contact(id);
  // A new leader knows nothing about a member's log until that member has responded.
  if (id != context.self && !contact) return object.print();
  const std::uint64_t match = core.match_index(id).value_or(core.last_index()).value;
  const std::uint64_t commit = core.commit().value;
  const Duration silence = contact ? context.clock.now() - *contact : Duration::zero();
  return object.number("match_index", match)
      .number("lag", commit > match ? commit - match : 0)
      .number("last_contact_ms",
              static_cast<std::uint64_t>(std::chrono::duration_cast<milliseconds>(silence).count()))
      .print();
}

}  // namespace

void serve_replication(Context& context, ExchangePtr exchange) {
  if (!context.leads()) return pass_on(context, std::move(exchange));
  const auto& core = context.node.core();
  std::vector<std::string> members;
  for (const auto& member : core.membership().members)
    members.push_back(progress_json(context, member.id));
  Response response = json_page(*exchange, JsonObject()
                                               .text("leader", context.self.value)
                                               .number("commit_index", core.commit().value)
                                               .raw("members", json_array(members))
                                               .print());
  add_served_by(context, *exchange, response);
  exchange->responder.answer(std::move(response));
}

}  // namespace lockstep::api
