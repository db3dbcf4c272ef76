// Keeps a stream's rules for double-quoted strings equal to those that the program has set with
// SQLITE_DBCONFIG_DQS_DDL and SQLITE_DBCONFIG_DQS_DML.
//
// The options are sent before the next statement, and not by sqlite3_db_config(), because drivers
// ignore the result of that call. So if they cannot be sent, the statement fails.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <utility>

#include "client/stream/stream.h"
#include "database.h"
#include "request.h"

namespace lockstep::library {

class Quoting {
 public:
  // The arguments belong to the session, and outlive this object.
  Quoting(Database& database, client::Stream& stream, SendAll send);

  // The request's statement may run if this succeeds. If the cluster is too old for the options,
  // the process warns once. Only the first connection to a cluster needs requests for them.
  Verdict apply(const Request& request);

 private:
  static constexpr std::pair kDefaults{true, true};

  [[nodiscard]] bool is_still_valid();
  Verdict send_now(std::span<const client::Statement> settings);

  Database& database_;
  client::Stream& stream_;
  const SendAll send_;
  // The stream's options for DDL and for DML. They are unknown after an attempt that has failed.
  std::optional<std::pair<bool, bool>> sent_ = kDefaults;
  std::string cluster_id_;  // The cluster that got them.
  bool was_ignored_ = false;
  int ignored_statements_ = 0;
};

}  // namespace lockstep::library
