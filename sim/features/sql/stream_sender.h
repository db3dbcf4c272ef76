// StreamSender runs a client's generated programs on Hrana streams, and records what the client is
// told as units. Each program has its own stream, and ends with Client::on_done.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/features/sql/client.h"

namespace lockstep::sim::generated {

class StreamSender {
 public:
  explicit StreamSender(Client& client) : client_(client), rng_(client.rng.derive("streams")) {}

  void run_statement(hrana::Statement statement);
  void describe(hrana::Statement statement);
  // Sends several statements in autocommit mode, as a pipeline, a batch or a sequence.
  void run_statements();
  void run_transaction();
  void run_read_only_transaction();

 private:
  using Delivery = Connection::Delivery;
  // The reply is absent if there was no response.
  using Then = std::function<void(const Delivery&, const std::optional<hrana::Reply>&)>;

  Unit& new_unit();
  std::string draw_key(const Unit& unit);
  void call(hrana::Call call, Then then);
  void open(const std::function<void()>& then, bool needs_temp = false);
  void note_quoting(const std::vector<hrana::Outcome>& outcomes);
  void close();
  void close_after(Unit& unit);
  void attach_counters(const hrana::Call& call, hrana::Reply& reply) const;

  void send_autocommit(StatementList statements, hrana::Operation::Kind kind);
  void record_statement(Unit& unit, std::size_t position, const hrana::Operation& first,
                        const Delivery& delivery, const hrana::Reply& reply);

  hrana::Operation next_batch(Unit& unit, std::size_t count);
  void send_whole_transaction(Unit& unit);
  void continue_transaction(Unit& unit);
  bool record_steps(Unit& unit, std::size_t first, const Delivery& delivery,
                    const std::vector<hrana::Outcome>& outcomes);

  Client& client_;
  Rng rng_;
  // These belong to the program in progress.
  bool has_session_reads_ = false;
  hrana::Options options_;
  std::string baton_;
  StatementList setup_;
  StatementList queries_;                // They show the effect of `setup_`.
  std::deque<hrana::Statement> unsent_;  // The rest of the open transaction.
};

}  // namespace lockstep::sim::generated
