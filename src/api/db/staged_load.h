// A file that is too long for one log entry, carried into the log as it comes from its client: in
// pieces, of which a few are under way at a time, by any node. No more than those is held. What
// gets lost on the way is sent again; a piece that comes twice does no harm (wire/staged_file.h).
#pragma once

#include <memory>
#include <string>

#include "api/request/context.h"

namespace lockstep::api {

// `begins`: what has come of the file; `rest`: what is to come, null if that is all. `done` gets
// the answer to the entry that has the file loaded, or to the piece that was refused;
// Errc::unknown: it may be loaded yet; any other error: it certainly is not. Not called if the
// handler is destroyed first. Precondition: HandlerOptions::turns.
void load_in_pieces(Context& context, std::string begins, std::shared_ptr<BodyRest> rest,
                    node::AnswerFn done);

}  // namespace lockstep::api
