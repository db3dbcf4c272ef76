// Lists are long and mostly agree: one that is the beginning of its key's longest list is as good
// as that list is up to there, so that only the longest one is looked at element by element.
#include "sim/check/txn/list_rules.h"

#include <algorithm>
#include <array>
#include <functional>
#include <span>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "sim/check/history/printable.h"

namespace lockstep::check {

namespace {

// Where the first bad element of a list is; kNobody: nowhere.
struct Blemishes {
  std::uint32_t garbage = kNobody;
  std::uint32_t aborted = kNobody;
  std::uint32_t repeated = kNobody;
};

bool is_beginning(const std::vector<Name>& list, const std::vector<Name>& of) {
  return list.size() <= of.size() && std::equal(list.begin(), list.end(), of.begin());
}

class Rules {
 public:
  Rules(const ListHistory& history, const Versions& versions)
      : history_(history), versions_(versions) {
    for (Name key = 0; key < history.names.size(); ++key) {
      blemishes_.push_back(look_at(key, versions.longest(key)));
    }
  }

  std::vector<Finding> run() {
    for (std::uint32_t i = 0; i < history_.transactions.size(); ++i) judge(i);
    for (Name key = 0; key < history_.names.size(); ++key) judge_updates(key);
    judge_lost_updates();
    std::vector<Finding> out;
    for (Finding& finding : found_) {
      if (finding.cases > 0) out.push_back(std::move(finding));
    }
    return out;
  }

 private:
  void add(Anomaly anomaly, const std::function<std::string()>& words) {
    Finding& finding = found_[static_cast<std::size_t>(anomaly)];
    finding.anomaly = anomaly;
    if (finding.cases++ == 0) finding.words = words();
  }

  [[nodiscard]] std::string tell(std::uint32_t transaction) const {
    return describe(history_.transactions[transaction], history_);
  }
  [[nodiscard]] std::string text(Name name) const { return printable(history_.names.text(name)); }

  [[nodiscard]] Blemishes look_at(Name key, const std::vector<Name>& list) const {
    Blemishes out;
    std::vector<std::pair<Name, std::uint32_t>> sorted;
    for (std::uint32_t i = 0; i < list.size(); ++i) {
      const Append* append = versions_.find(key, list[i]);
      if (append == nullptr) {
        out.garbage = std::min(out.garbage, i);
      } else if (history_.transactions[append->by].outcome == Outcome::fail) {
        out.aborted = std::min(out.aborted, i);
      }
      sorted.emplace_back(list[i], i);
    }
    std::ranges::sort(sorted);
    for (std::size_t i = 1; i < sorted.size(); ++i) {
      if (sorted[i].first != sorted[i - 1].first) continue;
      out.repeated = std::min(out.repeated, sorted[i].second);
    }
    return out;
  }

  void judge(std::uint32_t i) {
    const Transaction& t = history_.transactions[i];
    if (t.outcome == Outcome::fail) return;
    for (const ListStep& step : t.steps) {
      if (!step.appends && step.known) judge_list(i, step);
    }
    judge_own_order(i);
    if (t.outcome != Outcome::ok) return;
    judge_internal(i);
    judge_future(i);
  }

  void judge_list(std::uint32_t i, const ListStep& step) {
    const std::vector<Name>& longest = versions_.longest(step.key);
    const bool agrees = is_beginning(step.seen, longest);
    const Blemishes all = agrees ? blemishes_[step.key] : look_at(step.key, step.seen);
    const auto has = [&](std::uint32_t place) { return place < step.seen.size(); };
    const auto about = [&](Anomaly anomaly, std::uint32_t place, const char* what) {
      add(anomaly, [&] {
        return fmt::format("element {} of key {}: {}\n  read by: {}\n", text(step.seen[place]),
                           text(step.key), what, tell(i));
      });
    };
    if (has(all.garbage)) about(Anomaly::garbage_read, all.garbage, "no transaction appended it");
    if (has(all.repeated))
      about(Anomaly::duplicate_elements, all.repeated, "it occurs twice in the list");
    if (!agrees) {
      add(Anomaly::incompatible_order, [&] {
        return fmt::format(
            "key {}: this list is not a prefix of the longest list that was read\n"
            "  read by: {}\n",
            text(step.key), tell(i));
      });
    }
    if (history_.transactions[i].outcome != Outcome::ok) return;
    if (has(all.aborted)) {
      about(Anomaly::aborted_read, all.aborted, "it was appended by a failed transaction");
    }
    if (step.seen.empty()) return;
    const Append* last = versions_.find(step.key, step.seen.back());
    if (last == nullptr || last->is_last || last->by == i) return;
    add(Anomaly::intermediate_read, [&] {
      return fmt::format(
          "element {} of key {}: read without the next element that the same transaction appended\n"
          "  appended by: {}\n  read by: {}\n",
          text(step.seen.back()), text(step.key), tell(last->by), tell(i));
    });
  }

  // What a transaction appended stands in the order in which it did that, and nothing is left out.
  // (Elle misses this: it takes no transaction to depend on itself.)
  void judge_own_order(std::uint32_t i) {
    const std::vector<ListStep>& steps = history_.transactions[i].steps;
    for (std::size_t b = 0; b < steps.size(); ++b) {
      if (!steps[b].appends) continue;
      const std::uint32_t place = versions_.find(steps[b].key, steps[b].element)->place;
      for (std::size_t a = b; place != kNobody && a-- > 0;) {
        if (!steps[a].appends || steps[a].key != steps[b].key) continue;
        // An unseen one counts as later than all.
        if (versions_.find(steps[a].key, steps[a].element)->place < place) break;
        add(Anomaly::incompatible_order, [&] {
          return fmt::format(
              "key {}: {} is in the list, but {}, appended earlier by the same transaction, does "
              "not precede it\n  appended by: {}\n",
              text(steps[b].key), text(steps[b].element), text(steps[a].element), tell(i));
        });
        return;
      }
    }
  }

  // What each step must see after those before it.
  void judge_internal(std::uint32_t i) {
    struct Expected {
      Name key;
      const std::vector<Name>* seen;  // null: nothing is known of the beginning
      std::vector<Name> own;          // appended since
    };
    std::vector<Expected> all;
    for (const ListStep& step : history_.transactions[i].steps) {
      auto e = std::ranges::find(all, step.key, &Expected::key);
      if (e == all.end()) e = all.insert(e, {.key = step.key, .seen = nullptr, .own = {}});
      if (step.appends) {
        e->own.push_back(step.element);
        continue;
      }
      const std::size_t size = step.seen.size();
      const std::size_t before = size - std::min(size, e->own.size());
      bool fits = std::ranges::equal(std::span(step.seen).subspan(before), e->own);
      if (e->seen != nullptr) {
        fits = fits && std::ranges::equal(std::span(step.seen).first(before), *e->seen);
      }
      if (!fits) {
        add(Anomaly::internal, [&] {
          return fmt::format(
              "key {}: a read contradicts earlier reads or appends of its own transaction\n"
              "  in: {}\n",
              text(step.key), tell(i));
        });
        return;
      }
      e->seen = &step.seen;
      e->own.clear();
    }
  }

  void judge_future(std::uint32_t i) {
    const std::vector<ListStep>& steps = history_.transactions[i].steps;
    for (std::size_t a = 0; a < steps.size(); ++a) {
      if (!steps[a].appends) continue;
      for (std::size_t r = 0; r < a; ++r) {
        if (steps[r].appends || steps[r].key != steps[a].key) continue;
        if (std::ranges::count(steps[r].seen, steps[a].element) == 0) continue;
        add(Anomaly::future_read, [&] {
          return fmt::format(
              "element {} of key {}: read before its own transaction appended it\n  in: {}\n",
              text(steps[a].element), text(steps[a].key), tell(i));
        });
        return;
      }
    }
  }

  // Whether something that happened stands on something that failed.
  void judge_updates(Name key) {
    std::uint32_t failed = kNobody;
    for (const Name element : versions_.order(key)) {
      const Append* append = versions_.find(key, element);
      if (append == nullptr) continue;
      const Outcome outcome = history_.transactions[append->by].outcome;
      if (outcome == Outcome::fail) failed = append->by;
      if (outcome != Outcome::ok) continue;
      if (failed != kNobody) {
        add(Anomaly::dirty_update, [&] {
          return fmt::format(
              "key {}: {} was appended after an element of a failed transaction\n"
              "  failed: {}\n  then: {}\n",
              text(key), text(element), tell(failed), tell(append->by));
        });
      }
      failed = kNobody;
    }
  }

  void judge_lost_updates() {
    // A transaction's first sight of a key to which it then appends.
    struct Basis {
      Name key;
      const std::vector<Name>* seen;
      std::uint32_t by;
    };
    std::vector<Basis> all;
    for (std::uint32_t i = 0; i < history_.transactions.size(); ++i) {
      const std::vector<ListStep>& steps = history_.transactions[i].steps;
      if (history_.transactions[i].outcome != Outcome::ok) continue;
      for (auto r = steps.begin(); r != steps.end(); ++r) {
        const auto same_key = [&](const ListStep& s) { return s.key == r->key; };
        if (r->appends || std::any_of(steps.begin(), r, same_key)) continue;
        const bool appends = std::any_of(
            r, steps.end(), [&](const ListStep& s) { return s.appends && s.key == r->key; });
        if (appends) all.push_back({r->key, &r->seen, i});
      }
    }
    // By size first: equal sizes are rare, and then the contents have the last word.
    const auto order = [](const Basis& a, const Basis& b) {
      const auto rank = [](const Basis& x) {
        return std::tuple(x.key, x.seen->size(), x.seen->empty() ? 0 : x.seen->back());
      };
      if (rank(a) != rank(b)) return rank(a) < rank(b);
      return std::tie(*a.seen, a.by) < std::tie(*b.seen, b.by);
    };
    std::ranges::sort(all, order);
    for (std::size_t i = 1; i < all.size(); ++i) {
      const Basis& a = all[i - 1];
      const Basis& b = all[i];
      if (a.key != b.key || *a.seen != *b.seen) continue;
      add(Anomaly::lost_update, [&] {
        return fmt::format(
            "key {}: two transactions read the same list and both appended to it\n"
            "  first: {}\n  second: {}\n",
            text(a.key), tell(a.by), tell(b.by));
      });
    }
  }

  const ListHistory& history_;
  const Versions& versions_;
  std::vector<Blemishes> blemishes_;  // of the longest lists, by key
  std::array<Finding, kAnomalies> found_;
};

}  // namespace

std::vector<Finding> find_in_lists(const ListHistory& history, const Versions& versions) {
  return Rules(history, versions).run();
}

}  // namespace lockstep::check
