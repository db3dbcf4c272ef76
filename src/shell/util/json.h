// The shell reads JSON with the stream client's reader.
#pragma once

#include "client/stream/json.h"

namespace lockstep::shell {

using Json = client::Json;
using JsonReader = client::JsonReader;
using client::parse_json;

}  // namespace lockstep::shell
