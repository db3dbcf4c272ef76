// Request bodies that are compressed with gzip, as GET /db/backup?compress writes them.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "api/http/message.h"
#include "base/result.h"

namespace lockstep::api {

bool is_gzip(std::string_view body);

// Returns at most the first `bytes` of the content; fewer if `body` is incomplete or corrupt.
std::string gzip_prefix(std::string_view body, std::size_t bytes);

// Streams the content of a body of which `begins` has arrived and `rest` is to come (null: nothing
// is). It holds one chunk of the content at a time, and fails with Errc::invalid if the data is
// corrupt or truncated. Event-loop thread only.
std::shared_ptr<BodyRest> gunzip_stream(std::string begins, std::shared_ptr<BodyRest> rest);

}  // namespace lockstep::api
