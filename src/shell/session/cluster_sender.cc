#include "shell/session/cluster_sender.h"

#include <utility>

#include "client/stream/call.h"

namespace lockstep::shell {

// rqlite's endpoints do not check the cluster's ID, so an empty pipeline goes ahead.
Status ClusterSender::find_node() {
  if (node_) return {};
  client::Call call(cluster_, {}, cluster_id_);
  const client::Reply reply = call.attempt_briefly(client::Pipeline(std::nullopt, {}, true));
  cluster_id_ = call.cluster_id;
  if (reply.has_run) node_ = call.node;
  if (node_) return {};
  if (reply.is_transient()) return fail(Errc::refused, reply.message);
  const bool is_other_cluster =
      reply.code == client::Code::wrong_cluster || reply.code == client::Code::cluster_replaced;
  return fail(is_other_cluster ? Errc::diverged : Errc::invalid, reply.message);
}

std::optional<std::string> ClusterSender::make_key() {
  if (const Status found = find_node(); !found && found.error().code == Errc::invalid)
    return std::nullopt;
  return cluster_.make_key(cluster_id_);
}

Result<client::Answer> ClusterSender::send(const client::Request& request,
                                           const client::Receiver& receiver) {
  TRY(find_node());
  const std::size_t node = *std::exchange(node_, std::nullopt);
  auto answer = cluster_.endpoint(node).ask(request, waiting, false, receiver);
  if (answer) {
    if (answer->status >= 500) cluster_.report_failure(node, false, "");
    return *std::move(answer);
  }
  const client::NetworkError& error = answer.error();
  cluster_.report_failure(node, error.is_silence, "");
  has_timed_out_ = error.is_silence && error.was_sent && waiting.silence.has_value();
  return fail(error.was_sent ? Errc::unknown : Errc::refused, error.cause.text);
}

}  // namespace lockstep::shell
