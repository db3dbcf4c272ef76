// A program's functions, collations, modules and time zone do not reach the server. If the server
// lacks a name, it refuses the statement. If it has the same name, such as lower(), it would
// silently use its own version, so the library refuses the statement.
//
// The schema can use such a name too, and any process can change the schema. So the process keeps
// what it has read together with the schema's version, and statements ask for the current version.
// That takes a request of its own only before a write outside a transaction, and only if the server
// has one of the program's names.
//
// A transaction must not read the version, because it would then conflict with every change of the
// schema. It asks whether anything about the names is new (name_queries.h). The server repeats that
// query whenever it moves the transaction to a newer snapshot, so one check is enough.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "client/stream/stream.h"
#include "database.h"
#include "request.h"

namespace lockstep::library {

class NameGuard {
 public:
  using FailTransaction = std::function<void(std::string cause)>;

  // The arguments belong to the session, and outlive the guard.
  NameGuard(Database& database, const client::Stream& stream, SendAll send, FailTransaction fail);

  // Runs the request's statement, unless it or the schema uses one of the program's names that the
  // server also has. The guard must see every statement of the stream.
  Response run(const Request& request);

 private:
  Response run_checked(const Request& request, const Names& own);
  Verdict check_before(const Request& request, const Names& own);
  Response run_with_check(const client::Statement& statement, const Names& own);
  [[nodiscard]] client::Statement check_query() const;
  Verdict check_result(client::StatementResult& result, const Names& own);
  Response send(const client::Statement& statement);
  Verdict check_anew(const Names& own);
  Verdict read_names(Names asked);
  Verdict read_users(ClusterNames& names);
  [[nodiscard]] bool is_in_transaction() const;

  Database& database_;
  const client::Stream& stream_;
  const SendAll send_;
  const FailTransaction fail_;
  std::shared_ptr<const ClusterNames> known_;
  bool has_checked_transaction_ = false;
};

}  // namespace lockstep::library
