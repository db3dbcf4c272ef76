// Housekeeper does the periodic work that needs the operating system, on the workers of one running
// node: it measures the data directory, trims the heap, and logs when the node becomes ready.
// Event-loop thread only.
#pragma once

#include <memory>
#include <string>

#include "api/http/process_facts.h"
#include "base/log.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::host {

class Loop;

class Housekeeper {
 public:
  // The references outlive this object. It keeps `facts` of `folder` up to date.
  Housekeeper(Loop& loop, LogSink& log, node::Node& node, std::string folder,
              std::shared_ptr<api::FolderFacts> facts);

  // Logs `line` once the node is ready, unless cancel_announcement() is called first.
  void announce_when_ready(std::string line);
  void cancel_announcement() { announcement_.clear(); }

 private:
  void poll_readiness();
  void measure_folder();
  void trim_heap();

  Loop& loop_;
  LogSink& log_;
  node::Node& node_;
  const std::string folder_;
  const std::shared_ptr<api::FolderFacts> facts_;
  std::string announcement_;
  node::Lifeline life_;
};

}  // namespace lockstep::host
