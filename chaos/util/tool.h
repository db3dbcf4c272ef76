// Programs of the system that this one calls: nft, ip, mount, mkfs.ext4.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace lockstep::chaos {

// Runs the command with `input` on its standard input, waits for it, and returns what it printed on
// both outputs. Errc::not_found: there is no such program. Errc::io: it failed; the text is its
// own.
Result<std::string> run_tool(const std::vector<std::string>& command, std::string_view input = {});

// The words of a line between blanks.
std::vector<std::string> words_of(std::string_view line);

}  // namespace lockstep::chaos
