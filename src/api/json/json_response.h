// Result bodies (contract 1.4 and 2), byte for byte as rqlite prints them: results in an envelope.
// Long ones are written where they are read (json_stream.h).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "base/text/json_string.h"
#include "base/time.h"
#include "sql/result.h"

namespace lockstep::api {

struct RenderOptions {
  bool pretty = false;
  bool timings = false;
  bool associative = false;
  bool blob_array = false;
  bool qualify_columns = false;
  bool raft_index = false;
  bool stored_values = false;  // The client option of that name. It overrides `blob_array`.
};

struct Envelope {
  const sql::CommandResult* result = nullptr;  // null: "results":[]
  std::string error;                           // top-level error; overrides result->error
  Duration time{};
  LogIndex raft_index;
};

// What stands before the results, and what follows them. `error` is the top-level one.
inline constexpr std::string_view kResultsBegin = "{\"results\":[";
void end_envelope(std::string& out, const Envelope& envelope, std::string_view error,
                  const RenderOptions& options);
// The time of each statement that has none of its own.
Duration share_of(const Envelope& envelope);

// The body. Errc::invalid with the text of a 500 answer if a value cannot be JSON (±Infinity);
// Errc::refused if it would be longer than kRenderedBytesMax: results are bounded before they come
// here, but names and indentation can repeat themselves without end. Pure.
inline constexpr std::size_t kRenderedBytesMax = 256u << 20;
Result<std::string> render(const Envelope& envelope, const RenderOptions& options);
// The same for what may be long, in two goes: how long it is, for which little is held; and then
// the body, for which no more than that `length` is. Precondition: it has results, and no error.
Result<std::size_t> rendered_length(const Envelope& envelope, const RenderOptions& options);
Result<std::string> render(const Envelope& envelope, const RenderOptions& options,
                           std::size_t length);

// The JSON re-indented with 4 spaces as Go's json.Indent does. Precondition: `compact` is
// valid JSON.
std::string indent_json(std::string_view compact);

}  // namespace lockstep::api
