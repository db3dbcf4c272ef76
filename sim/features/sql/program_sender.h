// ProgramSender is one client of the generated programs. It draws statements and a way to send
// them, and records what it is told as units.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/features/sql/connection.h"
#include "sim/features/sql/random_sql.h"
#include "sim/features/sql/unit.h"

namespace lockstep::sim::generated {

class ProgramSender {
 public:
  // The references outlive it, and it outlives the world's last event.
  ProgramSender(World& world, RandomSql& sql, Units& units, Rng rng);

  [[nodiscard]] bool is_idle() const { return is_idle_; }
  // Precondition of these three: is_idle().
  void replace_schema();
  // Runs this many programs, each after the other, but begins none after `until`.
  void run_programs(std::uint64_t count, TimePoint until);
  void read_all_rows();

 private:
  enum class Shape : std::uint8_t { list, script, transaction };
  using Delivery = Connection::Delivery;
  // The reply is absent if there was no response.
  using Then = std::function<void(const Delivery&, const std::optional<hrana::Reply>&)>;

  void next_program();
  Unit& new_unit();
  hrana::Statement draw_statement();
  std::string draw_key(const Unit& unit);

  void post(const std::string& path, std::vector<std::string> statements, Shape shape);

  void call(hrana::Call call, Then then);
  void open_stream(const std::function<void()>& then);
  void run_autocommit(std::vector<hrana::Statement> statements, hrana::Operation::Kind kind);
  void begin_transaction();
  void add_block(const Unit& unit, unsigned depth);
  void begin_read_only_transaction();
  void continue_transaction(Unit& unit);
  bool record_steps(Unit& unit, std::size_t first, const Delivery& delivery,
                    const std::vector<hrana::Outcome>& outcomes);
  void close_stream();

  World& world_;
  RandomSql& sql_;
  Units& units_;
  Rng rng_;
  Connection connection_;
  bool is_idle_ = true;
  std::uint64_t programs_left_ = 0;
  TimePoint until_{};
  // These belong to the program in progress.
  bool has_session_reads_ = false;
  bool foreign_keys_ = false;
  std::string baton_;
  std::deque<hrana::Statement> unsent_;  // Of the open transaction.
};

}  // namespace lockstep::sim::generated
