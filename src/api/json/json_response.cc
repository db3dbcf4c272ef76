// The envelope around results.
#include "api/json/json_response.h"

#include "api/json/json_indent.h"
#include "api/json/json_results.h"
#include "api/text/go_format.h"
#include "base/instruments.h"

namespace lockstep::api {
namespace {

constexpr Tunable<std::size_t> kIndentedAtOnce{"json_indent_chunk_bytes", 1U << 20U};
constexpr Tunable<std::size_t> kRenderedAtOnce{"json_render_chunk_bytes", 64U << 10U};
// Most answers are no longer.
constexpr std::size_t kUsualBytes = 240;

Status refuse_more(std::string&) {
  return fail(Errc::refused, "the response is too large");
}

// Gives `take` the body of results piece by piece; Errc::refused if that says no.
template <class Take>
Status render_in_pieces(const Envelope& envelope, const RenderOptions& options, Take take) {
  JsonIndenter indenter;
  std::string indented;
  bool is_taken = true;
  const auto drain = [&](std::string& written) -> Status {
    if (options.pretty) indenter.append(indented, written);
    is_taken = take(options.pretty ? indented : written);
    indented.clear();
    written.clear();
    return is_taken ? Status() : fail(Errc::unknown, "the client stopped reading the response");
  };
  std::string out(kResultsBegin);
  Status done = ResultsWriter(out, options, kRenderedAtOnce(), drain)
                    .append(*envelope.result, share_of(envelope), false);
  if (done) end_envelope(out, envelope, {}, options);
  if (done) done = drain(out);
  return is_taken ? done : refuse_more(out);
}

}  // namespace

void end_envelope(std::string& out, const Envelope& envelope, std::string_view error,
                  const RenderOptions& options) {
  out += ']';
  if (!error.empty()) append_json_string(out += ",\"error\":", error);
  if (options.timings && envelope.time != Duration::zero())
    append_json_number(out += ",\"time\":", static_cast<double>(envelope.time.count()) / 1e9);
  if (options.raft_index && envelope.raft_index.value != 0)
    out.append(",\"raft_index\":").append(std::to_string(envelope.raft_index.value));
  out += '}';
}

// SQL runs without a clock, for nothing local may decide what it answers; a statement without a
// time of its own is given an equal share of the request's. Clients rely on each having one.
Duration share_of(const Envelope& envelope) {
  const std::size_t count = envelope.result == nullptr ? 0 : envelope.result->statements.size();
  return count > 0 ? envelope.time / static_cast<Duration::rep>(count) : Duration::zero();
}

Result<std::string> render(const Envelope& envelope, const RenderOptions& options) {
  const auto* result = envelope.result;
  std::string_view error = envelope.error;
  if (error.empty() && result != nullptr) error = result->error;
  std::string out;
  out.reserve(kUsualBytes);
  out += kResultsBegin;
  if (error.empty() && result != nullptr)
    TRY(ResultsWriter(out, options, kRenderedBytesMax, refuse_more)
            .append(*result, share_of(envelope), false));
  end_envelope(out, envelope, error, options);
  if (!options.pretty) return out;
  std::string indented;
  JsonIndenter indenter;
  for (std::string_view rest = out; !rest.empty();) {
    const std::string_view piece = rest.substr(0, kIndentedAtOnce());
    indenter.append(indented, piece);
    rest.remove_prefix(piece.size());
    if (indented.size() > kRenderedBytesMax) TRY(refuse_more(indented));
  }
  return indented;
}

Result<std::size_t> rendered_length(const Envelope& envelope, const RenderOptions& options) {
  std::size_t length = 0;
  TRY(render_in_pieces(envelope, options, [&](const std::string& piece) {
    return (length += piece.size()) <= kRenderedBytesMax;
  }));
  return length;
}

Result<std::string> render(const Envelope& envelope, const RenderOptions& options,
                           std::size_t length) {
  std::string body;
  body.reserve(length);
  TRY(render_in_pieces(envelope, options, [&](const std::string& piece) {
    body += piece;
    return true;
  }));
  return body;
}

}  // namespace lockstep::api
