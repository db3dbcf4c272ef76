// ProgramSender is one client of the generated programs. It chooses each program, and leaves its
// requests to a RequestSender or a StreamSender.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>

#include "sim/features/sql/client.h"
#include "sim/features/sql/request_sender.h"
#include "sim/features/sql/stream_sender.h"

namespace lockstep::sim::generated {

class ProgramSender {
 public:
  // The references outlive it, and it outlives the world's last event.
  ProgramSender(World& world, ClientSql& sql, Units& units, Rng rng);
  ProgramSender(const ProgramSender&) = delete;
  ProgramSender& operator=(const ProgramSender&) = delete;

  [[nodiscard]] bool is_idle() const { return is_idle_; }
  void use_node(std::size_t node) { client_.connection.use_node(node); }
  // Precondition of these three: is_idle().
  void send(DbRequest request);
  void send_any_write();
  // Runs this many programs, each after the other, but begins none after `until`.
  void run_programs(std::uint64_t count, TimePoint until);

 private:
  void next_program();
  void run_any_program();
  void migrate();
  void read_current(const hrana::Statement& query);

  Client client_;
  RequestSender requests_{client_};
  StreamSender streams_{client_};
  bool is_idle_ = true;
  TimePoint until_{};
  std::deque<std::function<void()>> programs_;
};

}  // namespace lockstep::sim::generated
