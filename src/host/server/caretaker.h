// Caretaker: what the host does for a running node from time to time. It makes a quiet node's state
// durable, lets a leader remove members that are silent for too long, and notices who joined and
// who left, this node itself among them. It also keeps an eye on the size of the data folder. One
// for each life of the node.
#pragma once

#include <functional>
#include <map>

#include "api/http/process_facts.h"
#include "api/request/audit.h"
#include "base/log.h"
#include "host/config/flags.h"
#include "host/server/reaper.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::host {

class Loop;

class Caretaker {
 public:
  struct Options {
    Duration snapshot_interval = seconds(10);
    Reaper::Options reap;
    api::Audit* audit = nullptr;  // hears of changes of the membership; null: nobody does
    std::string folder;
    std::shared_ptr<api::FolderFacts> folder_facts;  // of that; written in turns
  };

  // Strand thread. The references outlive this object. `removed` (may be empty: nobody wants to
  // know) is called as a turn once this node is found to be no member any more.
  Caretaker(Loop& loop, LogSink& log, node::Node& node, Options options,
            std::function<void()> removed);

 private:
  void look_at_members();
  void look_for_changes(const node::NodeStatus& status);
  void look_for_removal(const node::NodeStatus& status);
  void remove(const NodeId& id);
  void make_durable();
  void measure_folder();
  void trim_heap();

  Loop& loop_;
  LogSink& log_;
  node::Node& node_;
  Options options_;
  Reaper reaper_;
  std::function<void()> removed_;
  std::map<NodeId, raft::Member> members_;  // when it last looked
  bool was_member_ = false;
  bool removing_ = false;
  node::Lifeline life_;
};

Caretaker::Options caretaker_options(const Config& config, api::Audit* audit,
                                     std::shared_ptr<api::FolderFacts> folder_facts);

}  // namespace lockstep::host
