// Any bytes as a part of the change log are either refused or rendered as valid JSON.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "api/changes/change_json.h"
#include "api/json/json_syntax.h"
#include "base/check.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view part(reinterpret_cast<const char*>(data), size);
  const auto events = lockstep::api::events_json(part, {.blob_array = size % 2 == 0});
  if (!events) return 0;
  const std::string array = '[' + *events + ']';
  CHECK(lockstep::api::checked_json(array));
  return 0;
}
