// The response to a request whose stream is gone or out of reach. Pure; any thread.
//
// The stream's owner may have executed the request, so none of it is executed here. It gets status
// 200 all the same, because libSQL's native client takes a new baton from no other response.
#pragma once

#include <optional>
#include <string>

#include "api/hrana/baton.h"
#include "api/hrana/pipeline.h"
#include "api/hrana/response_body.h"
#include "node/stream/stream_types.h"

namespace lockstep::api::hrana {

// What is known about a stream that cannot be continued.
struct LostStream {
  std::string cause;       // Completes "the stream was lost because".
  bool is_unused = false;  // Its owner vouches that no request with this baton has run or can run.
  bool is_ended = false;   // An earlier request with this baton has tried to end the transaction.
  bool may_run = false;    // This request was sent to the owner, which has not responded.
  Reason reason = Reason::fault;
};

struct RefusedPipeline {
  ResponseBody body;
  std::optional<Baton> next;  // Portable, and without its nonce. nullopt after `close`.
};

// Fails every statement, except a ROLLBACK that ends the lost transaction. A step of a batch is
// reported as skipped only if the request certainly has no effect.
RefusedPipeline refuse_pipeline(const Pipeline& pipeline, const Baton& baton,
                                const LostStream& lost, const ClientOptions& options = {});

// The error for the statements of later requests, until the client ends the transaction.
std::optional<node::StreamError> error_of_loss(Loss loss);

}  // namespace lockstep::api::hrana
