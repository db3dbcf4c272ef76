// Our own format: one JSON object a line, an operation or ({"kind":"commit",...}) a log entry. The
// simulator writes it for a failing seed; lockstep-check reads it.
#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "sim/check/history/events.h"
#include "sim/check/history/history_text.h"
#include "sim/check/history_parse.h"

namespace lockstep::check {

namespace {

std::string quoted_value(const Value& value) {
  return value ? json_string(*value) : "null";
}

std::string line_of(const Operation& o) {
  std::string out = fmt::format(R"({{"client":{},"kind":"{}")", o.client, kind_name(o.kind));
  if (!o.node.empty()) out += fmt::format(R"(,"node":{},"start":{})", json_string(o.node), o.start);
  if (!o.key.empty()) out += fmt::format(R"(,"key":{})", json_string(o.key));
  if (o.value) out += fmt::format(R"(,"value":{})", quoted_value(o.value));
  if (o.expected) out += fmt::format(R"(,"expected":{})", quoted_value(o.expected));
  if (!o.matched) out += R"(,"matched":false)";
  if (!o.known) out += R"(,"known":false)";
  if (o.kind == Kind::txn) {
    out += R"(,"accesses":[)";
    for (std::size_t i = 0; i < o.accesses.size(); ++i) {
      const Access& a = o.accesses[i];
      const char* what = a.writes ? "write" : a.known ? "read" : "skip";
      out += fmt::format(R"({}["{}",{},{}])", i ? "," : "", what, json_string(a.key),
                         quoted_value(a.value));
    }
    out += "]";
  }
  out += fmt::format(R"(,"call":{})", o.called);
  if (o.returned != kOpen) out += fmt::format(R"(,"return":{})", o.returned);
  out +=
      fmt::format(R"(,"outcome":"{}","level":"{}")", outcome_name(o.outcome), level_name(o.level));
  if (o.index) out += fmt::format(R"(,"index":{})", *o.index);
  if (o.min_index > 0) out += fmt::format(R"(,"min_index":{})", o.min_index);
  return out + "}\n";
}

constexpr std::string_view kMembers[] = {
    "kind",  "client",   "node", "start",  "key",     "value", "expected", "matched",
    "known", "accesses", "call", "return", "outcome", "level", "index",    "min_index"};

// The fields of one line, with one place to remember what is wrong.
class Fields {
 public:
  explicit Fields(const Datum& map) : map_(map) {}

  std::string text(std::string_view name) { return value(name).value_or(""); }
  Value value(std::string_view name) {
    const Datum* d = given(name);
    if (d == nullptr) return std::nullopt;
    if (!is_scalar(*d)) reject(name, "a string, a number or null");
    return d->value();
  }
  std::uint64_t number(std::string_view name, std::uint64_t otherwise) {
    const Datum* d = given(name);
    if (d == nullptr) return otherwise;
    const auto n = to_unsigned(d->text);
    if (!n) reject(name, "a non-negative integer");
    return n.value_or(0);
  }
  std::int64_t moment(std::string_view name, std::int64_t otherwise) {
    const Datum* d = given(name);
    if (d == nullptr) return otherwise;
    const auto n = to_signed(d->text);
    if (!n) reject(name, "an integer");
    return n.value_or(0);
  }
  bool flag(std::string_view name) {
    const Datum* d = given(name);
    if (d != nullptr && d->text != "true" && d->text != "false") reject(name, "true or false");
    return d == nullptr || d->text != "false";
  }
  // The enumerator of that name; `otherwise` if absent.
  template <class E, std::size_t kCount>
  E choice(std::string_view name, const std::array<E, kCount>& all, const char* (*name_of)(E),
           E otherwise) {
    const Datum* d = map_.find(name);
    if (d == nullptr) return otherwise;
    for (const E e : all) {
      if (d->name() == name_of(e)) return e;
    }
    std::string names;
    for (const E e : all) names += fmt::format("{}{}", names.empty() ? "" : ", ", name_of(e));
    reject(name, "one of " + names);
    return otherwise;
  }
  void accesses(std::vector<Access>& out) {
    const Datum* d = given("accesses");
    if (d == nullptr) return;
    const auto malformed = [this] {
      note(R"("accesses" must be a list of ["read" or "write" or "skip", key, value])");
    };
    if (d->kind != Datum::Kind::list) return malformed();
    for (const Datum& a : d->items) {
      if (a.kind != Datum::Kind::list || a.items.size() != 3) return malformed();
      if (!std::ranges::all_of(a.items, is_scalar)) return malformed();
      const auto what = a.items[0].name();
      if (what != "read" && what != "write" && what != "skip") return malformed();
      out.push_back({.writes = what == "write",
                     .key = std::string(a.items[1].name()),
                     .value = a.items[2].value(),
                     .known = what != "skip"});
    }
  }
  [[nodiscard]] bool has(std::string_view name) const { return given(name) != nullptr; }
  void must_have(std::string_view name) {
    if (!has(name)) note(fmt::format("\"{}\" is missing", name));
  }
  // A member with a default may be left out, unless an unknown member could be meant in its place.
  void must_not_guess(std::string_view name) {
    if (map_.find(name) != nullptr) return;
    for (std::size_t i = 0; i < map_.items.size(); i += 2) {
      if (std::ranges::count(kMembers, map_.items[i].name()) > 0) continue;
      note(fmt::format(R"("{0}" is missing and {1} is unknown; rename {1} or add "{0}")", name,
                       excerpt(map_.items[i])));
    }
  }
  void note(std::string problem) {
    if (wrong_.empty()) wrong_ = std::move(problem);
  }
  [[nodiscard]] const std::string& wrong() const { return wrong_; }

 private:
  [[nodiscard]] const Datum* given(std::string_view name) const {
    const Datum* d = map_.find(name);
    return d == nullptr || d->kind == Datum::Kind::nothing ? nullptr : d;
  }
  void reject(std::string_view name, std::string_view wanted) {
    note(fmt::format("\"{}\" must be {}, found {}", name, wanted, excerpt(*map_.find(name))));
  }

  const Datum& map_;
  std::string wrong_;
};

constexpr std::array kKinds{Kind::read,    Kind::write,   Kind::cas, Kind::append,
                            Kind::acquire, Kind::release, Kind::txn};
constexpr std::array kOutcomes{Outcome::ok, Outcome::fail, Outcome::info};
constexpr std::array kLevels{Level::none, Level::weak, Level::linearizable, Level::strong};

Operation operation_of(Fields& f) {
  Operation o;
  f.must_have("kind");
  f.must_have("call");
  o.client = f.number("client", 0);
  o.node = f.text("node");
  o.start = f.number("start", 0);
  o.kind = f.choice("kind", kKinds, kind_name, Kind::read);
  o.key = f.text("key");
  o.value = f.value("value");
  o.expected = f.value("expected");
  o.matched = f.flag("matched");
  o.known = f.flag("known");
  f.accesses(o.accesses);
  o.called = f.moment("call", 0);
  o.returned = f.moment("return", kOpen);
  o.outcome = f.choice("outcome", kOutcomes, outcome_name, Outcome::info);
  o.level = f.choice("level", kLevels, level_name, Level::linearizable);
  if (const std::uint64_t index = f.number("index", 0)) o.index = index;
  o.min_index = f.number("min_index", 0);
  return o;
}

// Rejects what the checkers would ignore or misread.
void check_members(const Operation& o, Fields& f) {
  f.must_not_guess("outcome");
  const bool has_result = o.kind == Kind::read && o.outcome == Outcome::ok && o.known;
  if (has_result || o.kind == Kind::write || o.kind == Kind::cas || o.kind == Kind::append) {
    f.must_not_guess("value");
  }
  if (o.kind == Kind::cas) f.must_not_guess("expected");
  if (o.kind == Kind::txn) f.must_have("accesses");
  if (o.kind != Kind::txn && !o.accesses.empty()) f.note(R"(only a txn can have "accesses")");
  if (o.kind != Kind::cas && f.has("expected")) f.note(R"(only a cas can have "expected")");
  if (o.kind != Kind::cas && !o.matched && o.outcome == Outcome::ok) {
    f.note(R"(only a cas can have "matched": false; record this operation as "outcome": "fail")");
  }
  if (f.has("return") && !f.has("outcome")) {
    f.note(R"(the operation has "return" but no "outcome"; add "ok", "fail" or "info")");
  }
  if (o.outcome == Outcome::ok) f.must_have("return");
  if (o.returned < o.called) {
    f.note(fmt::format(R"("return" ({}) is before "call" ({}))", o.returned, o.called));
  }
}

}  // namespace

std::string to_jsonl(const History& history) {
  std::string out;
  if (history.unit == TimeUnit::nanosecond) out += "{\"kind\":\"unit\",\"value\":\"nanosecond\"}\n";
  for (const Operation& o : history.operations) out += line_of(o);
  for (const LoggedWrite& w : history.log) {
    out += fmt::format("{{\"kind\":\"commit\",\"index\":{},\"key\":{},\"value\":{}{}}}\n", w.index,
                       json_string(w.key), quoted_value(w.value),
                       w.request == 0 ? "" : fmt::format(",\"request\":{}", w.request));
  }
  return out;
}

Result<History> parse_jsonl(std::string_view text) {
  History out;
  const auto add_line = [&out](const Datum& datum) -> Status {
    TRY(check_keys(datum, kMembers));
    Fields f(datum);
    const std::string kind = f.text("kind");
    if (kind == "unit") {
      out.unit = f.text("value") == "nanosecond" ? TimeUnit::nanosecond : TimeUnit::event;
    } else if (kind == "commit") {
      f.must_have("index");
      f.must_not_guess("value");
      const std::uint64_t index = f.number("index", 0);
      if (!out.log.empty() && index < out.log.back().index) {
        f.note(fmt::format("commit index {} follows index {}; commits must be in log order", index,
                           out.log.back().index));
      }
      out.log.push_back({.index = index,
                         .key = f.text("key"),
                         .value = f.value("value"),
                         .request = f.number("request", 0)});
    } else {
      out.operations.push_back(operation_of(f));
      check_members(out.operations.back(), f);
    }
    if (!f.wrong().empty()) return fail(Errc::invalid, f.wrong());
    return {};
  };
  TRY(for_each_map(text, add_line));
  return out;
}

}  // namespace lockstep::check
