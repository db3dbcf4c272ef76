// sql_stories: many stories of sql_story.h, drawn from seeds, without a fuzzer and its sanitizers,
// and so some ten times as fast. The hash it ends with is the same on every machine;
// tests/e2e/sim/sql_stories compares what processors with and without newer instructions make of
// it.
#include <charconv>
#include <cinttypes>
#include <cstdio>
#include <string_view>
#include <vector>

#include "base/hash.h"
#include "base/rng.h"
#include "fuzz/sql_replica.h"
#include "fuzz/sql_story.h"

namespace {

using namespace lockstep;

constexpr char kUsage[] =
    "usage: sql_stories FIRST LAST\n"
    "Runs the generated SQL sequences with the seeds FIRST to LAST on several replicas.\n"
    "If the replicas diverge, it prints the statements and stops.\n";

bool read(std::string_view text, std::uint64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

std::vector<std::uint8_t> choices_of(std::uint64_t seed) {
  Rng rng(seed);
  std::vector<std::uint8_t> choices(rng.between(200, 4000));
  for (std::uint8_t& each : choices) each = static_cast<std::uint8_t>(rng.next());
  return choices;
}

}  // namespace

int main(int argc, char** argv) {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  if (argc != 3 || !read(argv[1], first) || !read(argv[2], last) || last < first) {
    std::fputs(kUsage, stderr);
    return 2;
  }
  RunningHash hash;
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    std::fprintf(stderr, "\rseed %" PRIu64 " ", seed);
    const auto choices = choices_of(seed);
    hash.add(fuzz::tell_sql_story(choices.data(), choices.size()));
  }
  const auto share = fuzz::share();
  std::fprintf(stderr, "\r");
  std::printf("SQL sequences %" PRIu64 "..%" PRIu64 ": %" PRIu64 " statements, %" PRIu64
              " succeeded, hash %s\n",
              first, last, share.statements, share.succeeded, hex_of(hash.value()).c_str());
  return share.succeeded * 2 > share.statements ? 0 : 1;
}
