#include "sim/features/sql/option_headers.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

#include "sim/clients/requests.h"

namespace lockstep::sim::generated {
namespace {

// The opaque name by which each machine has identified itself, or "".
struct NodeTokens {
  explicit NodeTokens(World& world) : of_machine(world.size()) {}
  std::vector<std::string> of_machine;
};

// A node takes these from its state when the request arrives, which the client does not see. They
// are therefore compared only if they are the same at the sending and at the response.
struct NodeIdentity {
  std::uint64_t start = 0;
  ClusterId cluster;
  LogIndex members_index;
  Term term;
  friend bool operator==(const NodeIdentity&, const NodeIdentity&) = default;
};

std::optional<NodeIdentity> identity_of(const Machine& machine) {
  if (!machine.running()) return std::nullopt;
  const node::Node& node = machine.node();
  return NodeIdentity{machine.starts(), node.cluster_id(), node.core().membership_index(),
                      node.core().term()};
}

std::string objection_to_identity(World& world, const Machine& machine, bool is_unchanged,
                                  const api::Response& response) {
  const std::string token = header_of(response, "X-Lockstep-Node");
  std::vector<std::string>& tokens = world.part<NodeTokens>().of_machine;
  std::string& own = tokens[machine.number()];
  if (own.empty()) own = token;
  if (token.empty() || token != own || std::ranges::count(tokens, token) != 1)
    return fmt::format("X-Lockstep-Node is '{}', which does not identify this node", token);
  if (!is_unchanged) return "";
  const node::Node& node = machine.node();
  const std::string cluster = header_of(response, "X-Lockstep-Cluster-Id");
  if (!node.cluster_id().is_nil() && cluster != to_string(node.cluster_id()))
    return fmt::format("X-Lockstep-Cluster-Id is '{}', but the node's cluster is {}", cluster,
                       to_string(node.cluster_id()));
  const std::size_t members = node.core().membership().members.size();
  const bool is_alone = header_of(response, "X-Lockstep-Alone") == "true";
  // A forced recovery leaves the header out.
  if (is_alone ? members != 1 : members == 1 && !node.was_recovered())
    return fmt::format("X-Lockstep-Alone is {}, but the node knows {} members",
                       is_alone ? "true" : "missing", members);
  return "";
}

std::string objection_to_index(const World& world, const Machine& machine,
                               const api::Response& response) {
  if (header_of(response, "Content-Type") == "application/x-ndjson") return "";
  const std::string text = header_of(response, "X-Lockstep-Index");
  const std::uint64_t index = std::strtoull(text.c_str(), nullptr, 10);
  const std::uint64_t committed = std::max<std::uint64_t>(world.raft_oracle().committed().size(),
                                                          machine.node().core().commit().value);
  if (text == std::to_string(index) && index <= committed) return "";
  return fmt::format("X-Lockstep-Index is '{}', expected one index up to {}", text, committed);
}

std::string unasked_header(const api::Response& response, const char* name) {
  return header_of(response, name).empty() ? "" : fmt::format("it has {} without the option", name);
}

}  // namespace

ClientLink::Witness option_header_check(World& world, std::size_t machine,
                                        const hrana::Options& options) {
  return [&world, &at = world.machine(machine), options,
          before = identity_of(world.machine(machine))](const api::Response& response) {
    if (response.status != 200 || response.is_broken || !at.running()) return;
    std::string problem =
        options.identity ? objection_to_identity(world, at, before == identity_of(at), response)
                         : unasked_header(response, "X-Lockstep-Cluster-Id");
    if (problem.empty())
      problem = options.index ? objection_to_index(world, at, response)
                              : unasked_header(response, "X-Lockstep-Index");
    world.violations().judged("Hrana protocol violated");
    if (!problem.empty())
      world.violations().report(world.now(), "Hrana protocol violated",
                                fmt::format("a response of {}: {}", at.name(), problem));
  };
}

}  // namespace lockstep::sim::generated
