// The target of a request, with its query string: any bytes are parameters or the text of a 400,
// and whatever is escaped in one comes out as it went in.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "api/request/destination.h"
#include "base/check.h"

using namespace lockstep;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view target(reinterpret_cast<const char*>(data), size);
  const auto destination = api::Destinations().of(target);
  const Result<api::Params>& params = destination->params;
  CHECK(params ? params->db_timeout >= Duration::zero() : !params.error().text.empty());

  const std::string plain = 'x' + std::string(target.substr(0, 16));
  std::string query = "q=";
  for (const char c : plain) {
    constexpr std::string_view kDigits = "0123456789ABCDEF";
    const auto byte = static_cast<unsigned char>(c);
    query += {'%', kDigits[byte / 16], kDigits[byte % 16]};
  }
  const auto escaped = api::parse_params(query);
  CHECK(escaped && escaped->q == plain);
  return 0;
}
