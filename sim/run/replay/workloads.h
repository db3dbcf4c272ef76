// Workloads: the clients that choose their own requests and check the responses themselves. A seed
// starts those that its swarm asks for, and a plan starts them by name.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "sim/clients/admin/admin_client.h"
#include "sim/clients/availability/probe.h"
#include "sim/clients/changes/change_client.h"
#include "sim/clients/dump_loader.h"
#include "sim/clients/hrana/hrana_clients.h"
#include "sim/clients/hrana/program_workload.h"
#include "sim/clients/key_sender.h"
#include "sim/clients/loader.h"
#include "sim/features/features.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class Workloads {
 public:
  // `world` outlives it.
  explicit Workloads(World& world)
      : world_(world),
        admin_client_(world),
        loader_(world),
        dump_loader_(world),
        key_sender_(world),
        hrana_clients_(world),
        programs_(world),
        change_client_(world),
        probe_(world) {
    for (const auto& feature : features_) feature->attach(world);
  }

  static std::span<const std::string_view> names();
  static std::vector<std::string_view> wanted_by(std::uint64_t seed, const Swarm& swarm);
  // At most once for each of names(). The workload begins no request after `until`.
  void start(std::string_view name, TimePoint until);
  // The final checks of the workloads and features, up to the first violation.
  void finish();

 private:
  World& world_;
  AdminClient admin_client_;
  Loader loader_;
  DumpLoader dump_loader_;
  KeySender key_sender_;
  HranaClients hrana_clients_;
  ProgramWorkload programs_;
  ChangeClient change_client_;
  AvailabilityProbe probe_;
  std::vector<std::unique_ptr<Feature>> features_ = make_features();
};

}  // namespace lockstep::sim
