#include "sim/clients/hrana/options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim::hrana {
namespace {

constexpr auto kOptionWords = std::to_array<std::pair<bool Options::*, const char*>>(
    {{&Options::identity, "identity"},
     {&Options::writer, "writer"},
     {&Options::bytes, "bytes"},
     {&Options::loss, "loss"},
     {&Options::index, "index"},
     {&Options::resume, "resume"},
     {&Options::parts, "parts"},
     {&Options::c_api, "c-api"},
     {&Options::stored_values, "stored-values"},
     {&Options::own_commit, "own-commit"}});

enum class Spelling : std::uint8_t { usual, commas, unknown_words, header_for_each, count };

}  // namespace

Options Options::draw(Rng& rng) {
  Options options;
  if (rng.chance(1, 3)) return options;
  // Most writes must still be able to share their commit.
  for (const auto& [member, word] : kOptionWords)
    options.*member = rng.chance(1, member == &Options::own_commit ? 4 : 2);
  options.spelling = rng.below(std::to_underlying(Spelling::count));
  return options;
}

void Options::add_to(api::Request& request) const {
  constexpr char kHeader[] = "x-lockstep-options";
  const auto form = static_cast<Spelling>(spelling);
  std::vector<std::string> words;
  for (const auto& [member, word] : kOptionWords) {
    if (this->*member)
      words.emplace_back(word);
    else if (form == Spelling::unknown_words)
      words.push_back(fmt::format("{0}2, no-{0}", word));
  }
  if (form == Spelling::header_for_each) {
    for (std::string& word : words) request.headers.emplace_back(kHeader, std::move(word));
  } else if (!words.empty()) {
    const char* const separator = form == Spelling::commas ? "," : ", ";
    request.headers.emplace_back(kHeader, fmt::to_string(fmt::join(words, separator)));
  }
}

}  // namespace lockstep::sim::hrana
