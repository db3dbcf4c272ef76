// Long pieces of files, as they travel and as entries hold them: compressed (zstd, RFC 8878). Pure;
// any lane.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::wire {

std::string compress(std::string_view plain);
// Nullopt: that would not save a tenth.
std::optional<std::string> compress_if_it_pays(std::string_view plain);
// Errc::corrupt unless the bytes unpack to exactly `size`.
Result<std::string> decompress(std::string_view packed, std::size_t size);

}  // namespace lockstep::wire
