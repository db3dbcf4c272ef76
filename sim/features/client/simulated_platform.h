// The client::Platform of one simulated process. Its functions block the current ClientThread.
// Outside a thread, as when a run's streams are destroyed, no node can be reached.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "client/platform.h"
#include "sim/features/client/call_watch.h"
#include "sim/features/client/network.h"

namespace lockstep::sim::real_client {

// As a call's `stop`, this stands for ClientThread::is_stopped().
inline constexpr int kThreadStop = 0;

class SimulatedPlatform final : public client::Platform {
 public:
  SimulatedPlatform(World& world, Network& network, Rng rng)
      : world_(world), network_(network), rng_(rng) {}

  // Each thread that uses the platform needs a watch, which is told about its attempts.
  void add_thread(const ClientThread& thread, CallWatch& watch);
  // From now on, the threads belong to a child process. Its parent does nothing more.
  void fork() { ++process_id_; }

  Result<std::unique_ptr<client::Transport>> connect(const HostPort& address,
                                                     const client::Patience& patience,
                                                     std::shared_ptr<const tls::Context>) override;
  TimePoint now() override { return world_.now(); }
  void sleep(Duration span, int stop) override;
  bool is_stopped(int stop) override;
  std::array<std::uint64_t, 2> random_bits() override { return {rng_.next(), rng_.next()}; }
  std::int64_t process_id() override { return process_id_; }
  client::Waiter* waiter() override { return nullptr; }
  void lock() override;
  void unlock() override;

 private:
  class Connection;

  void wait(TimePoint deadline);
  CallWatch& watch();

  World& world_;
  Network& network_;
  Rng rng_;
  std::int64_t process_id_ = 1;
  bool is_locked_ = false;
  std::vector<std::pair<const ClientThread*, CallWatch*>> watches_;
};

}  // namespace lockstep::sim::real_client
