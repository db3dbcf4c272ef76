// What a connection asks of its session, and what it gets back.
#pragma once

#include <functional>
#include <span>

#include "client/stream/stream.h"
#include "errors.h"
#include "sql_text.h"

namespace lockstep::library {

struct Request {
  client::Statement statement;
  Names own_names = {};
  bool has_zone_argument = false;
  bool quotes_strings_in_ddl = true;  // SQLITE_DBCONFIG_DQS_DDL
  bool quotes_strings_in_dml = true;  // SQLITE_DBCONFIG_DQS_DML
  bool probes_when_slow = false;      // Only an outage makes it call the program's busy handler.
};

struct Response {
  Verdict verdict;
  client::StatementResult result = {};
};

// Runs statements on a session's stream until one fails. Neighbours share a request.
using SendAll =
    std::function<Verdict(std::span<const client::Statement>, const client::Stream::Receiver&)>;

}  // namespace lockstep::library
