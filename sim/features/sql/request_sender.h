// RequestSender sends a client's generated programs to the endpoints under /db/, with random
// parameters. Each request is one unit, and ends with Client::on_done.
#pragma once

#include <optional>

#include "sim/features/sql/client.h"
#include "sim/features/sql/db_request.h"

namespace lockstep::sim::generated {

class RequestSender {
 public:
  explicit RequestSender(Client& client) : client_(client), rng_(client.rng.derive("requests")) {}

  // Sends the request as it is, apart from the tag of its unit.
  void send(DbRequest request);
  void write(StatementList texts);
  void write_any();
  // With `is_current`, the read must see every commit so far.
  void read(StatementList texts, bool is_current);
  void read_any();

 private:
  StatementList draw_texts();
  void add_transaction_control(StatementList& texts);
  void join_some(StatementList& texts);
  void insert_anywhere(StatementList& texts, const StatementList& more);
  DbRequest draw_request(DbRequest::Route route, StatementList texts);
  void add_flaw(DbRequest& request);
  void reuse_key(DbRequest request);
  void add_tag(DbRequest& request, const Unit& unit);
  void send(DbRequest request, Unit& unit);
  void record(Unit& unit, const Connection::Delivery& delivery);

  Client& client_;
  Rng rng_;
  std::optional<DbRequest> stored_;  // An earlier request, whose key the cluster still has.
};

}  // namespace lockstep::sim::generated
