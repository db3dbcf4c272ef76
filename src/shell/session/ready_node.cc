#include "shell/session/ready_node.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/outcome.h"
#include "client/answer_outcome.h"
#include "client/stream/backoff.h"
#include "shell/session/session.h"

namespace lockstep::shell {
namespace {

constexpr unsigned kNodeReady = 200;
constexpr unsigned kNodeUnavailable = 503;

// A user may lack the permission to ask for /readyz, and a proxy may not route it.
enum class Readiness : std::uint8_t { ready, unknown };

// What an operator has cancelled, or a limit has stopped, must not be repeated.
bool may_pass(const client::Answer& answer) {
  return answer.status == kNodeUnavailable && answer.header("x-rqlite-version") != nullptr &&
         client::outcome_of(answer) == WriteOutcome{Effect::none, Reason::none};
}

// Makes the next node that may be ready the present one. Returns nullopt if there is none.
std::optional<Readiness> move_to_ready_node(Session& session) {
  client::Nodes& nodes = session.nodes;
  const std::vector<HostPort>& hosts = nodes.hosts();
  const auto present = static_cast<std::size_t>(&nodes.present() - hosts.data());
  for (std::size_t distance = 1; distance <= hosts.size(); ++distance) {
    const auto answer = session.ask_node(hosts[(present + distance) % hosts.size()],
                                         nodes.options().https, {.target = "/readyz"});
    if (!answer || answer->status == kNodeUnavailable) continue;
    for (std::size_t i = 0; i < distance % hosts.size(); ++i)
      nodes.move_on(to_string(nodes.present()) + " is not ready");
    return answer->status == kNodeReady ? Readiness::ready : Readiness::unknown;
  }
  return std::nullopt;
}

}  // namespace

Result<client::Answer> ask_when_ready(Session& session,
                                      const std::function<Result<client::Answer>()>& attempt) {
  Result<client::Answer> answer = attempt();
  if (session.settings.rqlite) return answer;
  client::Backoff backoff(session.retry_time());
  while (answer && may_pass(*answer) && backoff.wait(session.stop)) {
    const std::optional<Readiness> readiness = move_to_ready_node(session);
    if (!readiness) continue;
    answer = attempt();
    // The refusal of a ready node has another cause, such as .boot in a cluster of three.
    if (readiness == Readiness::ready) break;
  }
  return answer;
}

}  // namespace lockstep::shell
