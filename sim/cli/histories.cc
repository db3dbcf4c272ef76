#include "sim/cli/histories.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <utility>
#include <vector>

#include "base/check.h"
#include "sim/check/foreign.h"
#include "sim/check/history_parse.h"
#include "sim/check/txn/lists.h"

namespace lockstep::sim {
namespace {

constexpr unsigned kSecondsEach = 20;  // for a seed's history, beside those it takes to begin
constexpr unsigned kSecondsToBegin = 60;

std::string file_of(const std::string& folder, std::uint64_t seed, const char* ending) {
  return std::filesystem::path(folder) / fmt::format("{}.{}", seed, ending);
}

void write(const std::string& name, const std::string& text) {
  std::ofstream file(name, std::ios::binary);
  file << text;
  file.close();
  if (file.good()) return;
  fmt::print(stderr, "lockstep-sim: cannot write the history file {}: {}\n", name,
             std::strerror(errno));
  CHECK(file.good());
}

// "": the seed left none, for its process died.
std::string read(const std::string& name) {
  std::ifstream file(name, std::ios::binary);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

}  // namespace

void write_histories(const std::string& folder, std::uint64_t seed, const Record& record) {
  std::error_code problem;
  std::filesystem::create_directories(folder, problem);
  write(file_of(folder, seed, "jsonl"), check::to_jsonl(record.history));
  check::ListHistory lists = record.lists;
  std::erase_if(lists.transactions,
                [](const check::Transaction& t) { return t.returned == check::kAnyTime; });
  write(file_of(folder, seed, "edn"), check::to_edn(lists));
}

int ask_about_histories(const SimOptions& options) {
  std::vector<check::History> registers;
  std::vector<check::ListHistory> lists;
  std::vector<std::uint64_t> register_seeds;
  std::vector<std::uint64_t> list_seeds;
  for (std::uint64_t seed = options.first_seed; seed <= options.last_seed; ++seed) {
    auto history = check::parse_jsonl(read(file_of(options.histories, seed, "jsonl")));
    auto transactions = check::parse_lists(read(file_of(options.histories, seed, "edn")));
    if (!history || !transactions) {
      fmt::print(stderr, "lockstep-sim: {}: {}\n",
                 file_of(options.histories, seed, history ? "edn" : "jsonl"),
                 history ? transactions.error().text : history.error().text);
      return 3;
    }
    const auto is_ok = [](const auto& each) { return each.outcome == check::Outcome::ok; };
    if (std::ranges::any_of(check::exact_part(*history, true).operations, is_ok)) {
      registers.push_back(std::move(*history));
      register_seeds.push_back(seed);
    }
    if (std::ranges::any_of(transactions->transactions, is_ok)) {
      lists.push_back(std::move(*transactions));
      list_seeds.push_back(seed);
    }
  }
  const auto seconds =
      kSecondsToBegin +
      kSecondsEach * static_cast<unsigned>(options.last_seed - options.first_seed + 1);
  const char* name = *options.foreign == check::Foreign::knossos ? "Knossos" : "Porcupine";
  int worst = registers.empty() && lists.empty() ? 2 : 0;
  const auto report = [&](const char* what, const std::vector<std::uint64_t>& seeds,
                          const auto& ask) {
    if (seeds.empty()) {
      fmt::print("{} on {}: nothing to check\n", name, what);
      return;
    }
    const check::Opinion opinion = ask();
    worst = opinion.exit == 1 || worst == 1 ? 1 : std::max(worst, opinion.exit);
    constexpr std::array kWords = {"valid", "invalid", "unknown", "could not be run"};
    fmt::print("{} on {}: {}\n", name, what, kWords[static_cast<std::size_t>(opinion.exit)]);
    if (opinion.exit == 0) return;
    fmt::print("{}", opinion.words);
    if (seeds.size() > 1 && opinion.exit != 3) {
      fmt::print("The results are in the order of these seeds: {}\n", fmt::join(seeds, " "));
    }
  };
  report("registers", register_seeds, [&] {
    return check::ask(*options.foreign, check::Model::cas_register, std::nullopt, registers,
                      seconds);
  });
  report("transactions", list_seeds, [&] { return check::ask(*options.foreign, lists, seconds); });
  return worst;
}

}  // namespace lockstep::sim
