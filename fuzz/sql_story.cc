#include "fuzz/sql_story.h"

#include <array>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "fuzz/sql_replica.h"
#include "sim/clients/sql_grammar.h"
#include "wire/command.h"

namespace lockstep::fuzz {
namespace {

using sim::Choices;

constexpr std::size_t kStatementsMax = 60;
constexpr std::size_t kStatementsPerLeader = 12;

std::string command(const std::vector<std::string>& texts, Choices& choices, std::uint64_t seed) {
  const auto kind = choices.one_in(2) ? wire::CommandKind::execute : wire::CommandKind::request;
  const bool transaction = choices.one_in(4);
  const Duration timeout = choices.one_in(6) ? microseconds(40) : Duration();
  wire::CommandWriter writer(kind, transaction, false, timeout);
  for (const std::string& text : texts) writer.statement(text);
  std::string bytes = writer.take();
  wire::stamp_command(
      bytes, {WallTime{1'700'000'000'000 + static_cast<std::int64_t>(seed)},
              seed,
              {},
              choices.one_in(3) ? wire::Room{static_cast<std::uint32_t>(choices.below(256)),
                                             static_cast<std::uint32_t>(choices.below(256))}
                                : wire::Room{}});
  return bytes;
}

[[noreturn]] void differ(const std::vector<std::string>& texts) {
  std::fprintf(stderr, "replicas differ after these statements:\n");
  for (const std::string& text : texts) std::fprintf(stderr, "  %s\n", text.c_str());
  std::abort();
}

// What comes next: some commands in one batch.
struct Batch {
  std::vector<std::string> commands;
  std::vector<std::string> texts;
};

Batch next_batch(Choices& choices, std::uint64_t& seed) {
  Batch batch;
  do {
    std::vector<std::string> of_command;
    do {
      of_command.push_back(sim::grammar_statement(choices));
    } while (choices.one_in(3));
    batch.commands.push_back(command(of_command, choices, seed++));
    for (std::string& text : of_command) batch.texts.push_back(std::move(text));
  } while (choices.one_in(3));
  return batch;
}

}  // namespace

std::uint64_t tell_sql_story(const std::uint8_t* data, std::size_t size) {
  const bool print = std::getenv("FUZZ_SQL_PRINT") != nullptr;
  Choices choices(data, size);
  Replica evolved(2000);
  Replica reopened(10);
  Replica installed(50);
  const std::array replicas{&evolved, &reopened, &installed};
  std::uint64_t seed = 1;
  Choices none(nullptr, 0);
  for (const std::string& text : sim::grammar_schema()) {
    evolved.execute({command({text}, none, seed++)});
    reopened.follow(evolved);
  }
  installed.become(evolved);
  RunningHash hash;
  for (std::size_t told = 0; !choices.used_up() && told < kStatementsMax;) {
    const Batch batch = next_batch(choices, seed);
    told += batch.texts.size();
    if (print)
      for (const std::string& text : batch.texts) std::fprintf(stderr, "%s\n", text.c_str());
    Replica& leader = *replicas.at(told / kStatementsPerLeader % replicas.size());
    for (const std::string& answer : leader.execute(batch.commands)) {
      if (print) std::fprintf(stderr, "   -> %.300s\n", answer.c_str());
      hash.add(answer);
    }
    const std::uint64_t content = leader.content();
    for (Replica* follower : replicas) {
      if (follower == &leader) continue;
      follower->follow(leader);
      if (follower->hash() != leader.hash() || follower->content() != content) differ(batch.texts);
    }
    hash.add(content);
    reopened.reopen();
    if (seed % 4 == 0 && &leader != &installed) installed.become(leader);
  }
  return hash.value();
}

}  // namespace lockstep::fuzz
