// Uploads a long file or SQL text to the leader as it comes from its client, and has it loaded. Any
// node can do that. It holds only the few pieces that are under way. A lost piece is sent again,
// and one that comes twice does no harm (wire/staged_file.h).
#pragma once

#include <memory>
#include <string>

#include "api/request/context.h"
#include "wire/staged_file.h"

namespace lockstep::api {

struct Upload {
  std::string begins;              // What has arrived of the content.
  std::shared_ptr<BodyRest> rest;  // What is still to come; null if that is all.
  wire::LoadOptions options;
  std::shared_ptr<sql::Demand> client;  // Ending it cancels the load. May be null.
};

// `done` gets the result of the load, or of the piece that was refused. Errc::unknown: the content
// may have been loaded. Any other error: it certainly was not. `done` is not called if the handler
// is destroyed first. Precondition: HandlerOptions::turns.
void load_in_pieces(Context& context, Upload upload, node::AnswerFn done);

}  // namespace lockstep::api
