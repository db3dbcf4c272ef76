#include "api/request/identity.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "api/request/client_options.h"
#include "api/text/user_text.h"
#include "base/bugs.h"
#include "base/hash.h"

namespace lockstep::api {
namespace {

constexpr char kNodeHeader[] = "X-Lockstep-Node";
constexpr std::size_t kShownIdBytes = 64;

std::string token_of(const NodeId& node) {
  return hex_of(hash64(node.value));
}

const Context::Identity& identity_of(Context& context) {
  const ClusterId cluster = context.node.cluster_id();
  Context::Identity& identity = context.identity;
  const bool has_one_member = context.node.core().membership().members.size() == 1;
  if (identity.headers != nullptr && identity.cluster == cluster &&
      identity.has_one_member == has_one_member)
    return identity;
  std::string text = cluster.is_nil() ? "" : to_string(cluster);
  Headers headers = *context.common_headers;
  if (!text.empty()) headers.emplace_back("X-Lockstep-Cluster-Id", text);
  // A node that has lost its disk and bootstrapped by mistake looks like this.
  if (has_one_member && !context.node.was_recovered())
    headers.emplace_back("X-Lockstep-Alone", "true");
  headers.emplace_back(kNodeHeader, token_of(context.self));
  identity = {.cluster = cluster,
              .has_one_member = has_one_member,
              .text = std::move(text),
              .headers = std::make_shared<const Headers>(std::move(headers))};
  return identity;
}

}  // namespace

const std::shared_ptr<const Headers>& hrana_headers(Context& context, const Request& request) {
  return client_options_of(request).identity ? identity_of(context).headers
                                             : context.common_headers;
}

const std::string& cluster_text(Context& context) {
  return identity_of(context).text;
}

void add_node_facts(const Context& context, const Request& request, Response& response) {
  const std::string self = token_of(context.self);
  if (client_options_of(request).identity) response.headers.emplace_back(kNodeHeader, self);
  const std::string* const asked = find_header(request.headers, "x-lockstep-node");
  if (asked == nullptr) return;
  const bool is_reachable =
      *asked == self || std::ranges::any_of(context.node.status().members, [&](const auto& peer) {
        return peer.reachable && token_of(peer.member.id) == *asked;
      });
  response.headers.emplace_back("X-Lockstep-Node-Reachable", is_reachable ? "true" : "false");
}

std::optional<OtherCluster> check_cluster(Context& context, const Request& request) {
  const std::string* const asked = find_header(request.headers, "x-lockstep-cluster-id");
  if (asked == nullptr || LOCKSTEP_BUG(other_cluster_served)) return std::nullopt;
  const std::string& own = identity_of(context).text;
  if (own.empty())
    return OtherCluster{.message =
                            "this node has not joined or recovered a cluster yet; the "
                            "request was not executed, so send it to another node"};
  if (*asked == own) return std::nullopt;
  return OtherCluster{
      .is_certain = true,
      .message = fmt::format("the request is for cluster {}, but this node belongs to cluster {}; "
                             "the request was not executed. Check the client's addresses",
                             escape_controls(asked->substr(0, kShownIdBytes)), own)};
}

}  // namespace lockstep::api
