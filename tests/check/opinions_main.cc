// lockstep-opinions SEED COUNT [BUG]: random histories of all models, legal ones and others, each
// with the verdict of our checkers, for jepsen/porcupine to contradict
// (tests/e2e/sim/second_opinion). With a bug in a checker it has to.
#include <array>
#include <cstdlib>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "base/bugs.h"
#include "base/check.h"
#include "sim/check/history_parse.h"
#include "sim/check/linear/linear.h"
#include "sim/check/txn/isolation.h"
#include "tests/check/random_history.h"
#include "tests/check/random_lists.h"

namespace lockstep::check {
namespace {

constexpr std::array kModels{Model::reg, Model::cas_register, Model::mutex, Model::kv,
                             Model::multi_register};

void print(const std::string& history, Verdict verdict, const char* more = "") {
  fmt::print("{}{{\"kind\":\"end\",\"verdict\":\"{}\"{}}}\n", history, verdict_name(verdict), more);
}

std::uint32_t draw(Rng& rng, std::uint64_t low, std::uint64_t high) {
  return static_cast<std::uint32_t>(rng.between(low, high));
}

void print_registers(Rng& rng) {
  const Model model = kModels[rng.below(kModels.size())];
  const bool many = rng.chance(1, 2);
  const RandomShape shape{
      .model = model,
      .operations = draw(rng, 3, many ? 60 : 12),
      .clients = draw(rng, 2, 6),
      .values = draw(rng, 1, 5),
      .keys = draw(rng, 1, 3),
      .info_percent = draw(rng, 0, many ? 8 : 30),
      .wrong_percent = rng.chance(1, 2) ? 0 : draw(rng, 1, many ? 4 : 20),
      .ties_percent = rng.chance(1, 4) ? 30u : 0u,
  };
  const History history = random_history(rng, shape);
  const auto result = check_linear(history, model, std::nullopt);
  CHECK(result.has_value());
  print(to_jsonl(history), result->verdict, model == Model::kv ? ",\"initial\":\"\"" : "");
}

void print_lists(Rng& rng) {
  const bool many = rng.chance(1, 2);
  const ListShape shape{
      .store = static_cast<Store>(rng.below(3)),
      .transactions = draw(rng, 2, many ? 60 : 10),
      .processes = draw(rng, 1, 6),
      .keys = draw(rng, 1, 4),
      .info_percent = draw(rng, 0, many ? 8 : 25),
      .fail_percent = draw(rng, 0, 15),
      .wrong_percent = rng.chance(1, 2) ? 0 : draw(rng, 1, 10),
      .ends_with_reads = rng.chance(1, 2),
  };
  const ListHistory history = random_lists(rng, shape);
  const IsolationResult result = check_isolation(history);
  CHECK(result.reason.empty());
  // Where nothing depends on anything, any order will do.
  const Verdict verdict = result.at(Isolation::strict_serializable).verdict;
  print(to_jsonl(history), verdict == Verdict::unknown ? Verdict::valid : verdict);
}

}  // namespace
}  // namespace lockstep::check

int main(int argc, char** argv) {
  const auto bug =
      argc == 4 ? lockstep::bug_from_name(argv[3]) : std::optional(lockstep::Bug::none);
  if (argc < 3 || argc > 4 || !bug) {
    fmt::print(stderr, "usage: lockstep-opinions SEED COUNT [BUG]\n");
    return 2;
  }
  lockstep::switch_bug_on(*bug);
  lockstep::Rng rng(std::strtoull(argv[1], nullptr, 10));
  for (std::uint64_t i = std::strtoull(argv[2], nullptr, 10); i > 0; --i) {
    if (i % 3 == 0) {
      lockstep::check::print_lists(rng);
    } else {
      lockstep::check::print_registers(rng);
    }
  }
}
