// Numbers as Go's standard library prints and reads them; rqlite's clients and
// scripts know them in this form.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::api {

// As encoding/json: the shortest digits that read back equal, with an exponent only below 1e-6 or
// from 1e21 on ("1e+21", "2.26e-7"). Precondition: finite.
void append_json_number(std::string& out, double value);

// As strconv.Atoi: an optional sign and decimal digits within 64 bits.
std::optional<std::int64_t> parse_integer(std::string_view text);

inline bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

}  // namespace lockstep::api
