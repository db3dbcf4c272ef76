// HttpFront connects a Session to real HTTP ports on 127.0.0.1: one for each node, and one for the
// control endpoint. It runs on the caller's thread, and decides when virtual time passes.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "sim/apptest/app/schedule/scheduler.h"
#include "sim/apptest/app/session.h"
#include "sim/apptest/serve/descriptor.h"
#include "sim/apptest/serve/features/background.h"
#include "sim/apptest/serve/pacer.h"

namespace lockstep::sim {

// The listening sockets. The last one is the control endpoint's.
struct Ports {
  std::vector<Descriptor> sockets;
  std::vector<std::string> node_addresses;  // "host:port"
  std::string control_address;

  // The variables that tell an application of these ports, each as "NAME=value".
  [[nodiscard]] std::vector<std::string> environment(std::uint64_t seed) const;
};
// Consecutive ports from `first` on; if that is 0, the kernel chooses each.
Result<Ports> open_ports(std::size_t nodes, unsigned first);

class HttpFront {
 public:
  // All three outlive it. Requests may still be open afterwards, but the scheduler must not act.
  HttpFront(const Ports& ports, Session& session, Scheduler& scheduler);
  ~HttpFront();

  // The application is this process with its descendants.
  void watch(pid_t command) { pacer_.watch(command); }
  [[nodiscard]] Duration ordering_overhead() const { return pacer_.overhead(); }
  // The application has been killed.
  void close_connections();
  // Serves what has arrived. If nothing has, it first waits for at most `wait`, or until one of the
  // descriptors `also` is readable.
  void serve_once(std::chrono::milliseconds wait, const std::vector<int>& also);

 private:
  struct Connection;
  [[nodiscard]] Duration patience(std::chrono::milliseconds wait) const;
  void accept_on(std::size_t port);
  void receive(Connection& connection);
  void parse(Connection& connection);
  void dispatch(Connection& connection);
  // Returns whether there was an event on a socket.
  bool poll_sockets(Duration wait, const std::vector<int>& also);
  // Returns whether a feed had something new.
  bool continue_feeds();
  void disconnect(Connection& connection);
  Duration take_elapsed();
  void follow_real_time();
  void pass_time();

  const Ports& ports_;
  Session& session_;
  Scheduler& scheduler_;
  Pacer pacer_{scheduler_};
  Background background_{session_};
  std::list<Connection> connections_;
  std::size_t connections_max_;
  std::uint64_t accepted_ = 0;
  std::chrono::steady_clock::time_point time_passed_at_ = std::chrono::steady_clock::now();
};

}  // namespace lockstep::sim
