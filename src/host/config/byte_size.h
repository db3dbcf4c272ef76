// Sizes in flags and configuration files: a number of bytes, or a number with a unit.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace lockstep::host {

inline constexpr std::string_view kSizeExamples = "(examples: 1048576, 512MiB, 1.5GB)";

// As in GNU's tools, kB, MB, GB and TB are powers of 1000, and KiB, Ki and K to TiB, Ti and T are
// powers of 1024. Case does not matter, and a space may precede the unit. Fractions of a byte are
// dropped. Returns nothing if the text is invalid or the size exceeds 64 bits.
std::optional<std::uint64_t> parse_byte_size(std::string_view text);

}  // namespace lockstep::host
