#include "sim/check/txn/versions.h"

#include <fmt/format.h>

#include "sim/check/history/printable.h"

namespace lockstep::check {

namespace {

const std::vector<Name> kNothing;

}  // namespace

Result<Versions> Versions::of(const ListHistory& history) {
  Versions out;
  out.orders_.resize(history.names.size());
  out.longest_.assign(history.names.size(), &kNothing);
  for (std::uint32_t i = 0; i < history.transactions.size(); ++i) {
    const Transaction& t = history.transactions[i];
    for (const ListStep& step : t.steps) {
      if (step.appends) {
        if (!out.appends_.try_emplace(id(step.key, step.element), Append{.by = i}).second) {
          return fail(
              Errc::invalid,
              fmt::format(
                  "{} is appended to {} twice, but the list-append model needs unique elements",
                  printable(history.names.text(step.element)),
                  printable(history.names.text(step.key))));
        }
      } else if (t.outcome != Outcome::fail && step.seen.size() > out.longest_[step.key]->size()) {
        out.longest_[step.key] = &step.seen;
      }
    }
    // The last append to each key hides those before it.
    for (std::size_t a = 0; a < t.steps.size(); ++a) {
      for (std::size_t b = a + 1; t.steps[a].appends && b < t.steps.size(); ++b) {
        if (!t.steps[b].appends || t.steps[b].key != t.steps[a].key) continue;
        out.appends_[id(t.steps[a].key, t.steps[a].element)].is_last = false;
        break;
      }
    }
  }
  std::vector<std::uint32_t> put_in(history.names.size(), kNobody);  // by element: the last key
  for (Name key = 0; key < history.names.size(); ++key) {
    for (const Name element : *out.longest_[key]) {
      if (put_in[element] == key) continue;
      put_in[element] = key;
      const auto found = out.appends_.find(id(key, element));
      if (found != out.appends_.end()) {
        found->second.place = static_cast<std::uint32_t>(out.orders_[key].size());
      }
      out.orders_[key].push_back(element);
    }
  }
  return out;
}

const Append* Versions::find(Name key, Name element) const {
  const auto found = appends_.find(id(key, element));
  return found == appends_.end() ? nullptr : &found->second;
}

}  // namespace lockstep::check
