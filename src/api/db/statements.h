// /db/execute, /db/query, /db/request and /db/sql. Preconditions: the method was checked, the
// parameters are valid.
#pragma once

#include "api/request/context.h"

namespace lockstep::api {

// Statements and values of one request, as a command (wire/command.h). More is refused with 413, by
// any node. The body may be longer: in JSON, the same takes more.
inline constexpr std::uint64_t kCommandBytesMax = 128u << 20;

void serve_execute(Context& context, ExchangePtr exchange);
void serve_query(Context& context, ExchangePtr exchange);
void serve_request(Context& context, ExchangePtr exchange);
void serve_sql(Context& context, ExchangePtr exchange);

// Of what no node will ever take; nothing if it is a command that may be tried.
std::optional<Response> refusal_of(const Result<std::string>& command);
// What came of a write.
void answer_write(Context& context, ExchangePtr exchange, Result<node::Answer> answer);

// The level a node reads at: `automatic` is weak for a voter, else none.
node::ReadLevel resolve_level(Level level, bool voter);

// What a `none` read's freshness is judged by.
struct Contact {
  bool leads = false;
  std::optional<Duration> age;  // since the leader was last heard; nothing: never
  std::optional<Duration> lag;  // since all that it called committed was applied; likewise
};
// freshness 0 asks for nothing; a leader is always fresh. `strict` bounds the lag, too.
bool is_fresh(const Contact& contact, Duration freshness, bool strict);

}  // namespace lockstep::api
