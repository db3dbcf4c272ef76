// Jepsen's events of list-append transactions, read and written.
#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "sim/check/history/events.h"
#include "sim/check/history/history_text.h"
#include "sim/check/txn/lists.h"

namespace lockstep::check {

namespace {

// Keys and elements may be anything; what prints alike is the same.
std::string text_of(const Datum& datum) {
  if (datum.kind == Datum::Kind::nothing) return "nil";
  if (datum.kind != Datum::Kind::list && datum.kind != Datum::Kind::map) {
    return std::string(datum.name());
  }
  std::string out = "[";
  for (const Datum& item : datum.items) out += (out.size() > 1 ? " " : "") + text_of(item);
  return out + "]";
}

class Reader {
 public:
  // `where` is the number of the event: its moment, too.
  Status add(const Datum& event, std::int64_t where) {
    constexpr std::string_view kKeys[] = {"process", "type", "f", "value"};
    TRY_ASSIGN(const bool nemesis, is_nemesis_event(event));
    if (nemesis) return {};
    TRY(check_keys(event, kKeys));
    const Datum* process = event.find("process");
    const Datum* type = event.find("type");
    const Datum* f = event.find("f");
    if (type == nullptr) {
      return fail(Errc::invalid,
                  "the event has no :type; the list-append model needs Jepsen events");
    }
    if (f != nullptr && f->kind != Datum::Kind::nothing && f->name() != "txn") {
      return fail(Errc::invalid,
                  fmt::format(":f must be :txn for the list-append model, found {}", excerpt(*f)));
    }
    const auto client = process == nullptr ? kNameless : to_unsigned(process->text);
    const auto kind = type->name();
    if (kind == "invoke") return begin(event, where, *client);
    if (kind == "ok") return end(event, where, *client, Outcome::ok);
    if (kind == "fail") return end(event, where, *client, Outcome::fail);
    if (kind == "info") return end(event, where, *client, Outcome::info);
    return fail(Errc::invalid, fmt::format(":type must be :invoke, :ok, :fail or :info, found {}",
                                           excerpt(*type)));
  }

  ListHistory take() { return std::move(history_); }

 private:
  // Events without a process: each pair is a process of its own.
  static constexpr std::optional<std::uint64_t> kNameless = std::uint64_t{1} << 63;

  Status begin(const Datum& event, std::int64_t where, std::uint64_t client) {
    if (open_.contains(client)) {
      return fail(Errc::invalid,
                  fmt::format("process {} invokes a transaction before its previous one completed",
                              client));
    }
    open_[client] = history_.transactions.size();
    Transaction& t = history_.transactions.emplace_back();
    t.process = client == kNameless ? client + history_.transactions.size() : client;
    t.called = where;
    return read_steps(event, t);
  }

  Status end(const Datum& event, std::int64_t where, std::uint64_t client, Outcome outcome) {
    const auto open = open_.find(client);
    if (open == open_.end()) {
      // A history of ends alone: nobody knows when they began.
      Transaction& t = history_.transactions.emplace_back();
      t.process = client == kNameless ? client + history_.transactions.size() : client;
      t.called = -1;
      open_[client] = history_.transactions.size() - 1;
      return end(event, where, client, outcome);
    }
    Transaction& t = history_.transactions[open->second];
    open_.erase(open);
    t.outcome = outcome;
    if (outcome != Outcome::info) t.returned = where;
    const Datum* value = event.find("value");
    // What failed, or ended without a word, is what it was at the beginning.
    // A transaction that is ok needs the results of its reads.
    const bool needs_value = outcome == Outcome::ok &&
                             (t.steps.empty() || !std::ranges::all_of(t.steps, &ListStep::appends));
    if (!needs_value && (value == nullptr || value->kind != Datum::Kind::list)) return {};
    t.steps.clear();
    return read_steps(event, t);
  }

  Status read_steps(const Datum& event, Transaction& t) {
    const auto bad = [] {
      return fail(Errc::invalid,
                  ":value must be a list of [:append key element] and [:r key list]");
    };
    const Datum* value = event.find("value");
    if (value == nullptr || value->kind != Datum::Kind::list) return bad();
    for (const Datum& item : value->items) {
      if (item.kind != Datum::Kind::list || item.items.size() < 2 || item.items.size() > 3) {
        return bad();
      }
      const auto what = item.items[0].name();
      const bool has_value = item.items.size() == 3;
      ListStep& step = t.steps.emplace_back();
      step.key = history_.names.of(text_of(item.items[1]));
      step.appends = what == "append";
      if (step.appends && has_value) {
        step.element = history_.names.of(text_of(item.items[2]));
        continue;
      }
      const bool is_nothing = !has_value || item.items[2].kind == Datum::Kind::nothing;
      if (what != "r" || (!is_nothing && item.items[2].kind != Datum::Kind::list)) return bad();
      // Of a transaction that is ok, nothing is the empty list.
      step.known = !is_nothing || t.outcome == Outcome::ok;
      if (is_nothing) continue;
      step.seen.reserve(item.items[2].items.size());
      for (const Datum& e : item.items[2].items) step.seen.push_back(history_.names.of(text_of(e)));
    }
    return {};
  }

  ListHistory history_;
  std::unordered_map<std::uint64_t, std::size_t> open_;  // house: looked up by process only
};

// Bare if every reader of EDN takes it for the same: "1a" is nothing, and 08 no number.
std::string edn_of(const std::string& text) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  const auto is_plain = [&](char c) { return is_digit(c) || is_letter(c) || c == '_' || c == '-'; };
  const bool is_number =
      std::ranges::all_of(text, is_digit) && (text.size() == 1 || !text.starts_with('0'));
  const bool is_name = !text.empty() && is_letter(text[0]) && std::ranges::all_of(text, is_plain) &&
                       text != "nil" && text != "true" && text != "false";
  if (!text.empty() && (is_number || is_name)) return text;
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') out.push_back('\\');
    out.push_back(c);
  }
  return out + "\"";
}

std::string steps_of(const Transaction& t, const Names& names, bool at_end) {
  std::string out;
  for (const ListStep& step : t.steps) {
    if (!out.empty()) out += " ";
    const std::string key = edn_of(names.text(step.key));
    if (step.appends) {
      out += fmt::format("[:append {} {}]", key, edn_of(names.text(step.element)));
    } else if (!at_end || !step.known) {
      out += fmt::format("[:r {} nil]", key);
    } else {
      out += fmt::format("[:r {} [", key);
      for (std::size_t i = 0; i < step.seen.size(); ++i) {
        out += (i == 0 ? "" : " ") + edn_of(names.text(step.seen[i]));
      }
      out += "]]";
    }
  }
  return out;
}

}  // namespace

Result<ListHistory> parse_lists(std::string_view text) {
  Reader events;
  std::int64_t where = 0;
  TRY(for_each_map(text, [&](const Datum& event) { return events.add(event, where++); }));
  return events.take();
}

std::string to_edn(const ListHistory& history) {
  struct Event {
    std::int64_t time;
    bool is_end;  // at equal moments beginnings come first: such transactions are concurrent
    std::uint32_t transaction;
    auto operator<=>(const Event&) const = default;
  };
  std::vector<Event> events;
  for (std::uint32_t i = 0; i < history.transactions.size(); ++i) {
    const Transaction& t = history.transactions[i];
    events.push_back({t.called, false, i});
    events.push_back({t.returned, true, i});  // Those that nobody saw end come last, as :info.
  }
  std::ranges::sort(events);
  std::string out;
  std::int64_t last = 0;
  for (std::size_t i = 0; i < events.size(); ++i) {
    const Transaction& t = history.transactions[events[i].transaction];
    const std::int64_t time = events[i].time == kOpen ? last : events[i].time;
    last = time;
    out += fmt::format("{{:index {}, :time {}, :process {}, :type :{}, :f :txn, :value [{}]}}\n", i,
                       time, t.process, events[i].is_end ? outcome_name(t.outcome) : "invoke",
                       steps_of(t, history.names, events[i].is_end && t.outcome == Outcome::ok));
  }
  return out;
}

std::string to_jsonl(const ListHistory& history) {
  std::string out;
  for (const Transaction& t : history.transactions) {
    out += fmt::format(R"({{"client":{},"kind":"txn","accesses":[)", t.process);
    for (const ListStep& step : t.steps) {
      const std::string key = json_string(history.names.text(step.key));
      if (&step != t.steps.data()) out += ",";
      if (step.appends) {
        const std::string element = json_string(history.names.text(step.element));
        out += fmt::format(R"(["append",{},{}])", key, element);
      } else if (!step.known) {
        out += fmt::format(R"(["skip",{},null])", key);
      } else {
        out += fmt::format(R"(["list",{},[)", key);
        for (std::size_t i = 0; i < step.seen.size(); ++i) {
          out += (i == 0 ? "" : ",") + json_string(history.names.text(step.seen[i]));
        }
        out += "]]";
      }
    }
    out += fmt::format(R"(],"call":{})", t.called);
    if (t.returned != kOpen) out += fmt::format(R"(,"return":{})", t.returned);
    out += fmt::format(R"(,"outcome":"{}"}})", outcome_name(t.outcome)) + "\n";
  }
  return out;
}

}  // namespace lockstep::check
