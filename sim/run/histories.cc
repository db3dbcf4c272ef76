#include "sim/run/histories.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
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
  fmt::print(stderr, "lockstep-sim: cannot write {}\n", name);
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
  for (std::uint64_t seed = options.first_seed; seed <= options.last_seed; ++seed) {
    auto history = check::parse_jsonl(read(file_of(options.histories, seed, "jsonl")));
    auto transactions = check::parse_lists(read(file_of(options.histories, seed, "edn")));
    CHECK(history && transactions);  // We wrote them.
    if (!history->operations.empty()) registers.push_back(std::move(*history));
    if (!transactions->transactions.empty()) lists.push_back(std::move(*transactions));
  }
  const auto seconds =
      kSecondsToBegin +
      kSecondsEach * static_cast<unsigned>(options.last_seed - options.first_seed + 1);
  const std::array opinions = {
      check::ask(*options.foreign, check::Model::cas_register, std::nullopt, registers, seconds),
      check::ask(*options.foreign, lists, seconds)};
  int worst = 0;
  for (const check::Opinion& opinion : opinions) {
    worst = opinion.exit == 1 || worst == 1 ? 1 : std::max(worst, opinion.exit);
  }
  const char* name = *options.foreign == check::Foreign::knossos ? "Knossos" : "Porcupine";
  constexpr std::array kWords = {"valid", "invalid", "unknown", "no opinion"};
  for (std::size_t i = 0; i < opinions.size(); ++i) {
    fmt::print("{} on {}: {}\n", name, i == 0 ? "registers" : "transactions",
               kWords[static_cast<std::size_t>(opinions[i].exit)]);
    if (opinions[i].exit != 0) fmt::print("{}", opinions[i].words);
  }
  return worst;
}

}  // namespace lockstep::sim
