// Decides which cluster a process belongs to, from what its addresses report. It sends nothing.
//
// A lone node is the only member of a cluster that did not come from a forced recovery. It may be
// an ordinary single node, or a member of a larger cluster that lost its disk and bootstrapped
// again.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "base/result.h"
#include "client/stream/endpoint.h"

namespace lockstep::client {

// What a response of /v3/pipeline says about its node.
struct NodeReport {
  unsigned status = 0;
  std::string cluster_id;  // Release 0.3.0 reports none.
  bool is_alone = false;
};
using NodeReports = std::map<std::size_t, NodeReport>;  // By the index of the address.

class Identity {
 public:
  // `options` outlives it.
  explicit Identity(const ClusterOptions& options) : options_(options) {}

  [[nodiscard]] const std::string& id() const { return id_; }
  // The ID is a lone node's, and no majority of the addresses has reported it.
  [[nodiscard]] bool is_provisional() const { return is_provisional_; }
  [[nodiscard]] bool has_strangers() const { return !strangers_.empty(); }
  [[nodiscard]] bool has_majority(const std::string& id, const NodeReports& reports) const;

  // Learns from a response. Returns false if it comes from another cluster.
  bool note(std::size_t node, const NodeReport& report);
  // Takes as the first ID the one that most addresses report. Errc::refused: there is a tie.
  Status elect(const NodeReports& reports);
  // Confirms a provisional ID, or replaces it. Errc::diverged: the process has used a lone node,
  // and another address leads to a larger cluster.
  Status review(const NodeReports& reports);
  // Returns the other ID that every address reports, if the process may adopt it, or else "".
  [[nodiscard]] std::string successor(const NodeReports& strangers) const;
  void replace(const std::string& id, const NodeReports& reports);
  // Returns what the message of a failure should end with.
  [[nodiscard]] std::string describe_strangers() const;

 private:
  [[nodiscard]] bool refuses(const NodeReports& strangers) const;
  [[nodiscard]] std::string describe(const NodeReports& reports) const;
  void take(const std::string& id, const NodeReports& reports);
  void warn(const std::string& text) const;

  const ClusterOptions& options_;
  std::string id_;
  bool is_established_ = false;  // The cluster has been seen as other than a lone node.
  bool is_provisional_ = false;
  NodeReports strangers_;     // The addresses that last reported another ID.
  std::string wrong_choice_;  // Every statement fails with this message.
};

}  // namespace lockstep::client
