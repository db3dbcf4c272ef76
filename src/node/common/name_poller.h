// NamePoller repeats the DNS lookup of the cluster's addresses while its owner needs them. At most
// one lookup is in progress at a time. Event-loop thread only.
#pragma once

#include <functional>

#include "env/discovery.h"
#include "env/env.h"
#include "node/common/lifeline.h"

namespace lockstep::node {

class NamePoller {
 public:
  using Listener = std::function<void(const env::NameService::Addresses&)>;

  // `names` outlives this object.
  NamePoller(const env::Env& env, env::NameService& names, Listener listener);

  // Starts a lookup, unless one is in progress or ended less than a second ago.
  void poll();

 private:
  env::Clock& clock_;
  env::NameService& names_;
  Listener listener_;
  TimePoint next_at_{};
  Lifeline life_;
};

}  // namespace lockstep::node
