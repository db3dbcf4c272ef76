// Answers that are long: to reads, which are rendered as they are read (json_stream.h), and to
// writes that return many rows, which are rendered aside. Between nodes only short ones travel: who
// passed a read on and is told that its answer is long reads it from its own database, at an index
// that the leader names.
#pragma once

#include "api/request/context.h"
#include "api/request/json_stream.h"

namespace lockstep::api {

// Between nodes only: the answer is too long to travel; the headers say what to read at.
inline constexpr unsigned kReadItYourself = 422;

// Of a read whose stream has taken something.
void answer_long_read(Context& context, ExchangePtr exchange, node::Answer answer,
                      std::shared_ptr<JsonStream> stream);
// Results that are held whole, rendered where nobody waits for it if they are long.
void answer_results(Context& context, ExchangePtr exchange, node::Answer&& answer);

// What the headers of a kReadItYourself say; nothing: they are not of that kind.
std::optional<ReadAt> read_at(const Headers& headers);

}  // namespace lockstep::api
