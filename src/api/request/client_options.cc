#include "api/request/client_options.h"

#include <algorithm>

namespace lockstep::api {

ClientOptions client_options_of(const Request& request) {
  ClientOptions options;
  for (const auto& [name, value] : request.headers) {
    if (name != kOptionsHeader) continue;
    for (std::string_view rest = value; !rest.empty();) {
      const auto length = static_cast<std::size_t>(
          std::ranges::find_if(rest, [](char c) { return c == ',' || c == ' ' || c == '\t'; }) -
          rest.begin());
      const std::string_view word = rest.substr(0, length);
      rest.remove_prefix(std::min(length + 1, rest.size()));
      if (word.empty()) continue;
      options.identity |= word == "identity";
      options.writer |= word == "writer";
      options.bytes |= word == "bytes";
      options.loss |= word == "loss";
      options.parts |= word == "parts";
      options.index |= word == "index";
      options.resume |= word == "resume";
      options.c_api |= word == "c-api";
      options.stored_values |= word == "stored-values";
      options.claims |= word == "claims";
      options.empty_commit |= word == "empty-commit";
      options.fixed_time |= word == "fixed-time";
      options.own_commit |= word == "own-commit";
    }
  }
  return options;
}

const std::string* find_header(const Headers& headers, std::string_view name) {
  const auto found = std::ranges::find(headers, name, &Headers::value_type::first);
  return found == headers.end() ? nullptr : &found->second;
}

}  // namespace lockstep::api
