#include "chaos/nemesis/nemesis.h"

#include <algorithm>
#include <thread>

#include "chaos/cluster/http_client.h"
#include "chaos/util/tool.h"
#include "sim/check/history/history_text.h"

namespace lockstep::chaos {

Nemesis::Nemesis(Cluster& cluster, Workload& workload, Journal& journal, Options options)
    : cluster_(cluster),
      workload_(workload),
      journal_(journal),
      options_(std::move(options)),
      rng_(Rng(options_.seed).derive("nemesis")) {}

Status Nemesis::prepare() {
  for (std::size_t i = 0; i < cluster_.places().size(); ++i) {
    TRY_ASSIGN(const std::string can, cluster_.ask(i, "can"));
    const auto here = words_of(can);
    if (i == 0) able_.insert(here.begin(), here.end());
    std::erase_if(able_,
                  [&here](const std::string& each) { return std::ranges::count(here, each) == 0; });
  }
  if (cluster_.spare() != nullptr) able_.insert("spare");
  const auto has = [this](const std::string& need) { return able_.contains(need); };
  for (const Kind& kind : kinds()) {
    const bool wanted = options_.only.empty() || std::ranges::count(options_.only, kind.name) > 0;
    if (wanted && std::ranges::all_of(words_of(kind.needs), has)) kinds_.push_back(&kind);
  }
  if (kinds_.empty())
    return fail(Errc::invalid,
                "none of the selected faults is available with this backend and lockstepd; "
                "`lockstep-chaos doctor` shows what each fault needs");
  return {};
}

Verdict Nemesis::run(Deadline end) {
  while (std::chrono::steady_clock::now() < end && verdict_.cause == Cause::none) {
    kind_ = kinds_[rng_.below(kinds_.size())];
    kind_->act(*this);
    workload_.prefer(cluster_.places().size());
    add(verdict_, heal());
    if (const auto impossible = workload_.impossible())
      add(verdict_, {Cause::impossible_answer, "invalid response\n" + *impossible});
    std::this_thread::sleep_for(
        Duration(rng_.below(static_cast<std::uint64_t>(options_.pause_max.count()) + 1)));
  }
  return verdict_;
}

Verdict Nemesis::heal() {
  Verdict verdict;
  const std::size_t places = cluster_.places().size();
  for (std::size_t i = 0; i < places + (cluster_.spare() != nullptr ? 1 : 0); ++i) {
    const auto fell = cluster_.ask(i, "fell");
    // The kernel kills with this signal when memory is short. Nothing in a node does.
    if (fell && *fell == "ended by signal 9")
      add(verdict,
          {Cause::infrastructure,
           name_of(i) + " was killed from outside the test, possibly by the kernel's OOM killer"});
    else if (fell && *fell != "no")
      add(verdict, {Cause::node_ended, name_of(i) + " exited unexpectedly\n" + *fell});
    const auto state = cluster_.ask(i, "watch");
    // It will be started, then: no read is to be taken for one of the life before.
    if (state && *state != "running" && i < places) workload_.new_life(i);
    const auto healed = state ? cluster_.ask(i, "heal") : state;
    if (!healed) add(verdict, {Cause::infrastructure, healed.error().text});
  }
  return verdict;
}

Result<std::string> Nemesis::ask(std::size_t node, const std::string& line) {
  // Before and after, so that no read is taken for one of a life that it may not be of.
  const bool changes_life = std::string_view(" start kill term power fail read-only untrap heal ")
                                .contains(" " + line + " ");
  if (changes_life) workload_.new_life(node);
  auto answer = cluster_.ask(node, line);
  if (changes_life) workload_.new_life(node);
  return answer;
}

Result<std::string> Nemesis::ask_all(const std::string& line) {
  std::string all;
  std::vector<std::thread> threads;
  std::vector<Result<std::string>> answers(cluster_.places().size(), std::string());
  // At once, not one after another.
  for (std::size_t i = 0; i < answers.size(); ++i)
    threads.emplace_back([&, i] { answers[i] = ask(i, line); });
  for (std::thread& each : threads) each.join();
  for (std::size_t i = 0; i < answers.size(); ++i) {
    TRY(answers[i]);
    all += (all.empty() ? "" : "; ") + name_of(i) + ": " + *answers[i];
  }
  return all;
}

bool Nemesis::play(const std::string& where, const Step& install, const Step& evidence,
                   const Step& heal) {
  const std::string name(kind_->name);
  const auto reach = [&](Stage stage, const Step& step) {
    const auto seen = step();
    if (seen) {
      journal_.note(name, where, stage, *seen);
      return true;
    }
    journal_.note_failure(name, where, stage, seen.error().text);
    if (seen.error().code == Errc::io) add(verdict_, {Cause::infrastructure, seen.error().text});
    return false;
  };
  journal_.note(name, where, Stage::asked, kind_->story.data());
  bool effective = false;
  if (reach(Stage::installed, install)) {
    // Most are short, so that there are many; some last until others have taken over.
    const auto longest = static_cast<std::uint64_t>(options_.hold_max.count());
    const std::uint64_t most = rng_.chance(1, 4) ? longest : longest * 2 / 5;
    std::this_thread::sleep_for(Duration(rng_.between(most / 4, most)));
    effective = reach(Stage::effective, evidence);
  }
  return reach(Stage::healed, heal) && effective;
}

Result<std::string> Nemesis::eventually(const Step& step, Duration patience) {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  while (true) {
    auto seen = step();
    if (seen || seen.error().code != Errc::refused || std::chrono::steady_clock::now() > deadline)
      return seen;
    std::this_thread::sleep_for(milliseconds(50));
  }
}

Result<std::string> Nemesis::counted(std::size_t node, const std::string& line,
                                     const std::string& what) {
  return eventually([&]() -> Result<std::string> {
    TRY_ASSIGN(const std::string count, ask(node, line));
    if (count == "0") return fail(Errc::refused, "no " + what);
    return count + " " + what;
  });
}

Result<std::string> Nemesis::await_line(std::size_t node, const std::string& text,
                                        const std::string& before) {
  return eventually(
      [&]() -> Result<std::string> {
        TRY_ASSIGN(const std::string now, ask(node, "said " + text));
        if (now == before)
          return fail(Errc::refused, name_of(node) + " did not log the fault within 5 s");
        return name_of(node) + " logged: " + text.substr(text.rfind('|') + 1);
      },
      seconds(5));
}

Result<std::string> Nemesis::raft_fact(std::size_t node, const std::string& name) const {
  const auto words =
      words_of(get_page(place_of(node), "/status?key=store.raft." + name).value_or(""));
  if (words.empty())
    return fail(Errc::refused, name_of(node) + " did not report store.raft." + name);
  return words.front();
}

Result<std::string> Nemesis::await_voters(std::size_t nodes) {
  return eventually(
      [&]() -> Result<std::string> {
        for (std::size_t i = 0; i < nodes; ++i)
          if (!get_page(place_of(i), "/readyz?sync") ||
              raft_fact(i, "voter").value_or("") != "true")
            return fail(Errc::refused, name_of(i) + " is not a ready voter");
        return std::to_string(nodes) + " voters are ready";
      },
      kReadyPatience);
}

std::optional<std::size_t> Nemesis::leader() const {
  const auto found = leader_with_term();
  return found ? std::optional(found->node) : std::nullopt;
}

std::optional<Nemesis::Leader> Nemesis::leader_with_term() const {
  std::optional<Leader> newest;
  for (std::size_t i = 0; i < cluster_.places().size(); ++i) {
    const auto page = get_page(cluster_.places()[i], "/status?key=store.raft", milliseconds(200));
    const auto raft = check::DatumReader(page.value_or("{}")).next();
    const auto* state = raft ? raft->find("state") : nullptr;
    const auto* term = raft ? raft->find("term") : nullptr;
    if (state == nullptr || term == nullptr || state->text != "Leader") continue;
    const std::uint64_t number = check::to_unsigned(term->text).value_or(0);
    if (!newest || number > newest->term) newest = Leader{i, number};
  }
  return newest;
}

bool Nemesis::await_ready(const Place& place, Duration patience) {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  while (!get_page(place, "/readyz")) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(milliseconds(50));
  }
  return true;
}

// A node that was let in again is ready before it votes, and says that it votes before that is
// committed.
bool Nemesis::can_spare_one() {
  const std::size_t nodes = cluster_.places().size();
  return whole_ && await_voters(nodes) &&
         eventually([this] { return commit_nothing(place_of(0)); }) && await_voters(nodes);
}

bool Nemesis::await_ready(Duration patience) {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  return std::ranges::all_of(cluster_.places(), [&](const Place& place) {
    return await_ready(place, deadline - std::chrono::steady_clock::now());
  });
}

}  // namespace lockstep::chaos
