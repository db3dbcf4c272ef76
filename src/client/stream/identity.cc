#include "client/stream/identity.h"

#include <algorithm>
#include <vector>

namespace lockstep::client {
namespace {

NodeReports reports_of(const std::string& id, NodeReports reports) {
  std::erase_if(reports, [&](const auto& each) { return each.second.cluster_id != id; });
  return reports;
}

bool is_lone_node(const NodeReports::value_type& report) {
  return report.second.is_alone;
}

std::vector<std::string> most_reported(const NodeReports& reports) {
  std::map<std::string, int> counts;
  int most = 0;
  for (const auto& [node, report] : reports)
    if (!report.cluster_id.empty()) most = std::max(most, ++counts[report.cluster_id]);
  std::vector<std::string> winners;
  for (const auto& [id, count] : counts)
    if (count == most) winners.push_back(id);
  return winners;
}

}  // namespace

bool Identity::has_majority(const std::string& id, const NodeReports& reports) const {
  return 2 * reports_of(id, reports).size() > options_.hosts.size();
}

bool Identity::note(std::size_t node, const NodeReport& report) {
  if (!report.cluster_id.empty()) {
    if (id_.empty()) take(report.cluster_id, {{node, report}});
    if (report.cluster_id != id_) {
      strangers_[node] = report;
      return false;
    }
    is_established_ = is_established_ || !report.is_alone;
  }
  strangers_.erase(node);
  return true;
}

Status Identity::elect(const NodeReports& reports) {
  const std::vector<std::string> winners = most_reported(reports);
  if (!id_.empty() || winners.empty()) return {};
  if (winners.size() > 1)
    return fail(Errc::refused, "the addresses lead to different clusters, and none has the most: " +
                                   describe(reports) + ". List only the nodes of one cluster");
  take(winners[0], reports);
  return {};
}

Status Identity::review(const NodeReports& reports) {
  if (!is_provisional_) return {};
  const NodeReports own = reports_of(id_, reports);
  NodeReports rivals = reports;
  std::erase_if(rivals, [&](const auto& each) {
    return each.second.cluster_id.empty() || each.second.cluster_id == id_ || is_lone_node(each);
  });
  if (wrong_choice_.empty()) {
    if (has_majority(id_, reports) || !std::ranges::all_of(own, is_lone_node)) take(id_, reports);
    if (!is_provisional_ || rivals.empty()) return {};
    wrong_choice_ = "this process chose cluster " + id_ +
                    ", a lone node, while its other addresses did not respond, but " +
                    describe(rivals) +
                    ". Earlier writes of this process went to the lone node, and are missing from "
                    "the other cluster";
    warn(wrong_choice_);
  }
  if (const auto winners = most_reported(rivals); own.empty() && winners.size() == 1) {
    replace(winners[0], reports);
    return {};
  }
  return fail(Errc::diverged,
              wrong_choice_ +
                  ". Statements fail until the lone node is gone and the other cluster responds. "
                  "Copy those writes from the lone node, then stop it, or join it to the cluster "
                  "with an empty data directory" +
                  (own.empty() ? "" : " (" + describe(own) + ')'));
}

std::string Identity::successor(const NodeReports& strangers) const {
  if (strangers.empty() || refuses(strangers)) return {};
  const std::string& id = strangers.begin()->second.cluster_id;
  return id != id_ && reports_of(id, strangers).size() == options_.hosts.size() ? id : "";
}

void Identity::replace(const std::string& id, const NodeReports& reports) {
  warn("the addresses now report cluster " + id + " instead of " + id_ +
       ". This process uses the new cluster from now on, which may lack earlier writes");
  take(id, reports);
  strangers_.clear();
}

std::string Identity::describe_strangers() const {
  if (strangers_.empty()) return {};
  return ". This process uses cluster " + id_ + ", but " + describe(strangers_) +
         ". Join such a node to the cluster with an empty data directory, or remove its address. " +
         (refuses(strangers_)
              ? "A lone node never replaces a larger cluster, because it may have lost its data. "
                "If the change is intended, restart this process"
              : "A new cluster is accepted once every address reports it");
}

bool Identity::refuses(const NodeReports& strangers) const {
  return is_established_ && std::ranges::any_of(strangers, is_lone_node);
}

std::string Identity::describe(const NodeReports& reports) const {
  std::string text;
  for (const auto& [node, report] : reports) {
    if (report.cluster_id.empty()) continue;
    if (!text.empty()) text += ", ";
    text += to_string(options_.hosts[node]) + " is in cluster " + report.cluster_id;
  }
  return text;
}

void Identity::take(const std::string& id, const NodeReports& reports) {
  const NodeReports own = reports_of(id, reports);
  is_established_ = !std::ranges::all_of(own, is_lone_node);
  is_provisional_ = !is_established_ && !has_majority(id, reports);
  id_ = id;
  wrong_choice_.clear();
  if (is_provisional_)
    warn(describe(own) + ", which has no other member, and no majority of the " +
         std::to_string(options_.hosts.size()) +
         " addresses confirms it. This process uses that node for now. If it has lost its data, "
         "writes go to the wrong cluster; check it and the other addresses");
}

void Identity::warn(const std::string& text) const {
  if (options_.warn) options_.warn(text);
}

}  // namespace lockstep::client
