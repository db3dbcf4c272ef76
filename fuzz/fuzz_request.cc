// What clients send to a node's HTTP port: any bytes are requests or a refusal, the same in
// whatever pieces they come.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "host/http/http_parser.h"

namespace host = lockstep::host;

namespace {

struct Understood {
  std::string requests;
  bool refused = false;  // what came behind them
};

Understood read(std::string_view bytes, std::size_t step) {
  using State = host::HttpParser::State;
  Understood understood;
  host::HttpParser parser({.header_bytes_max = 4096, .body_bytes_max = 8192});
  std::string unused;
  while (!bytes.empty()) {
    unused += bytes.substr(0, step);
    bytes.remove_prefix(std::min(step, bytes.size()));
    for (std::size_t taken = 1; taken > 0 && !unused.empty();) {
      taken = parser.put(unused);
      CHECK(taken <= unused.size());
      unused.erase(0, taken);
      if (parser.state() == State::refused) {
        CHECK(parser.refusal_status() >= 400 && !parser.refusal_text().empty());
        understood.refused = true;
        return understood;
      }
      if (parser.state() != State::done) continue;
      const lockstep::api::Request& request = parser.request();
      std::string& all = understood.requests;
      all += request.method + ' ' + request.target + ' ' + request.body + '\n';
      for (const auto& [name, value] : request.headers) all += name + ": " + value + '\n';
      parser.reset();
    }
  }
  return understood;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::size_t step = 1 + data[0] % 16;
  const std::string_view text(reinterpret_cast<const char*>(data) + 1, size - 1);
  const Understood whole = read(text, text.size() + 1);
  const Understood pieces = read(text, step);
  // A line between chunks that is too long is refused unless it came at once.
  CHECK(pieces.refused ? whole.requests.starts_with(pieces.requests)
                       : whole.requests == pieces.requests);
  return 0;
}
