// What a connection asks of its session, and what it gets back.
#pragma once

#include "client/stream/stream.h"
#include "errors.h"
#include "sql_text.h"

namespace lockstep::library {

struct Request {
  client::Statement statement;
  Names own_names = {};
  bool has_zone_argument = false;
};

struct Response {
  Verdict verdict;
  client::StatementResult result = {};
};

}  // namespace lockstep::library
