// LogLender: gives entries to members that heal their logs (node/health/repair.h). Any copy will
// do: the asker can tell whether it is the right one. A batch may be as long as any entry, so few
// are read or under way at a time; who is not answered asks again. Turns.
#pragma once

#include <map>

#include "node/common/lifeline.h"
#include "node/consensus/consensus.h"
#include "wire/bulk.h"

namespace lockstep::node {

class LogLender {
 public:
  explicit LogLender(Consensus& consensus) : consensus_(consensus) {}

  void on_ask(const NodeId& from, const wire::LogAsk& ask);

 private:
  struct Loan {
    LogIndex first;
    bool is_read = false;
  };
  Consensus& consensus_;
  std::map<NodeId, Loan> loans_;
  Lifeline life_;
};

}  // namespace lockstep::node
