// Reads the keywords and names of a statement, for code that follows its effect on a connection.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::client {

using SqlWords = std::vector<std::string>;

// Returns up to `most` tokens other than semicolons, in lower case and without their quotes.
SqlWords words_of(std::string_view sql, std::size_t most);

// The statement has `name`, which is in lower case, other than in a string or after a dot.
bool has_unqualified_name(std::string_view sql, const std::string& name);

}  // namespace lockstep::client
