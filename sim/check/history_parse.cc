// The event formats.
#include "sim/check/history_parse.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "sim/check/history/events.h"
#include "sim/check/history/history_text.h"

namespace lockstep::check {

namespace {

std::optional<EventPairs::Type> type_of(std::string_view name) {
  if (name == "invoke") return EventPairs::Type::invoke;
  if (name == "ok") return EventPairs::Type::ok;
  if (name == "fail") return EventPairs::Type::fail;
  if (name == "info") return EventPairs::Type::info;
  return std::nullopt;
}

std::optional<Kind> kind_of(std::string_view name) {
  if (name == "read" || name == "get") return Kind::read;
  if (name == "write" || name == "put") return Kind::write;
  if (name == "cas") return Kind::cas;
  if (name == "append") return Kind::append;
  if (name == "acquire") return Kind::acquire;
  if (name == "release") return Kind::release;
  if (name == "txn") return Kind::txn;
  return std::nullopt;
}

// Fills in what :value says. False: it is not of the form the kind needs.
bool take_value(const Datum* value, Operation& o) {
  const bool present = value != nullptr && value->kind != Datum::Kind::nothing;
  switch (o.kind) {
    case Kind::cas:
      if (!present || value->kind != Datum::Kind::list || value->items.size() != 2) return false;
      if (!std::ranges::all_of(value->items, is_scalar)) return false;
      o.expected = value->items[0].value();
      o.value = value->items[1].value();
      return true;
    case Kind::txn:
      if (!present || value->kind != Datum::Kind::list) return false;
      for (const Datum& access : value->items) {
        if (access.kind != Datum::Kind::list || access.items.size() != 3) return false;
        if (!std::ranges::all_of(access.items, is_scalar)) return false;
        const auto what = access.items[0].name();
        if (what != "read" && what != "write") return false;
        o.accesses.push_back(
            {.writes = what == "write",
             .key = std::string(access.items[1].name()),
             .value = access.items[2].value(),
             .known = what == "write" || access.items[2].kind != Datum::Kind::nothing});
      }
      return true;
    case Kind::acquire:
    case Kind::release:
      return true;
    default:
      if (value != nullptr && !is_scalar(*value)) return false;
      o.value = value == nullptr ? std::nullopt : value->value();
      return true;
  }
}

// Whether `value` has the [:append key element] or [:r key list] of a list-append transaction.
bool has_list_access(const Datum* value) {
  return value != nullptr && std::ranges::any_of(value->items, [](const Datum& access) {
           return access.items.size() == 3 &&
                  (access.items[0].name() == "append" || access.items[0].name() == "r");
         });
}

std::unexpected<Error> wrong_value(Kind kind, const Datum* value) {
  const char* hint = kind == Kind::txn && has_list_access(value)
                         ? "; for transactions of :append and :r, use --model list-append"
                         : "";
  const char* form = kind == Kind::cas   ? "[old new]"
                     : kind == Kind::txn ? "a list of [:read key value] and [:write key value]"
                                         : "a string, a number, a keyword or nil";
  return fail(Errc::invalid,
              fmt::format("the value of :{} must be {}{}", kind_name(kind), form, hint));
}

std::unexpected<Error> unknown_type(const Datum& type) {
  return fail(Errc::invalid,
              fmt::format(":type must be :invoke, :ok, :fail or :info, found {}", excerpt(type)));
}

std::unexpected<Error> unknown_function(const Datum& f) {
  return fail(Errc::invalid, fmt::format(":f must be :read, :get, :write, :put, :cas, :append, "
                                         ":acquire, :release or :txn, found {}",
                                         excerpt(f)));
}

// Whether a line of a Jepsen log is meant as a client's event. Other lines are free text.
bool is_logged_event(std::string_view line) {
  std::vector<std::string_view> words;
  for (std::size_t at = line.find_first_not_of(" \t\r"); at != std::string_view::npos;) {
    const std::size_t end = line.find_first_of(" \t\r", at);
    words.push_back(line.substr(at, end - at));
    at = line.find_first_not_of(" \t\r", end);
  }
  for (std::size_t i = 1; i < words.size(); ++i) {
    const bool by_util = i >= 3 && words[i - 3] == "jepsen.util";
    const bool by_number = to_unsigned(words[i - 1]).has_value();
    const bool has_type = type_of(words[i].substr(words[i].starts_with(':') ? 1 : 0)).has_value();
    if (by_util && (by_number || has_type)) return !words[i - 1].contains("nemesis");
    if (by_number && has_type && words[i].starts_with(':')) return true;
  }
  return false;
}

Status add_logged_event(std::string_view line, EventPairs& pairs) {
  const auto malformed = [] {
    return fail(Errc::invalid,
                "expected INFO jepsen.util - PROCESS TYPE F VALUE, with a number "
                "for PROCESS");
  };
  DatumReader reader(line);
  std::vector<Datum> words;
  while (!reader.at_end()) {
    auto word = reader.next();
    if (!word) return malformed();
    words.push_back(std::move(*word));
  }
  if (words.size() != 7 || words[1].text != "jepsen.util") return malformed();
  const auto type = type_of(words[4].name());
  const auto kind = kind_of(words[5].name());
  const auto client = to_unsigned(words[3].text);
  if (!client) return malformed();
  if (!type) return unknown_type(words[4]);
  if (!kind) return unknown_function(words[5]);
  Operation o;
  o.client = *client;
  o.kind = *kind;
  const bool timed_out = words[6].text == ":timed-out";
  const bool keep = *type == EventPairs::Type::info || timed_out;
  if (!keep && !take_value(&words[6], o)) return wrong_value(*kind, &words[6]);
  if (*kind == Kind::cas && *type == EventPairs::Type::fail && !timed_out) o.matched = false;
  return pairs.add(*type, std::move(o), keep);
}

Status add_edn_event(const Datum& map, const ParseOptions& options, EventPairs& pairs) {
  constexpr std::string_view kKeys[] = {"process", "type", "f", "value", "key"};
  TRY_ASSIGN(const bool nemesis, is_nemesis_event(map));
  if (nemesis) return {};
  TRY(check_keys(map, kKeys));
  for (const std::string_view name : {"process", "type", "f"}) {
    if (map.find(name) == nullptr) {
      return fail(Errc::invalid, fmt::format("the event has no :{}", name));
    }
  }
  const Datum* value = map.find("value");
  const auto event = type_of(map.find("type")->name());
  const auto kind = kind_of(map.find("f")->name());
  if (!event) return unknown_type(*map.find("type"));
  if (!kind) return unknown_function(*map.find("f"));
  Operation o;
  o.client = to_unsigned(map.find("process")->text).value_or(0);
  o.kind = *kind;
  if (const Datum* key = map.find("key")) {
    if (!is_scalar(*key))
      return fail(Errc::invalid, ":key must be a string, a number or a keyword");
    o.key = std::string(key->name());
  }
  const bool needs_value =
      *event == EventPairs::Type::ok
          ? o.kind == Kind::read || o.kind == Kind::txn
          : *event == EventPairs::Type::invoke && (o.kind == Kind::write || o.kind == Kind::append);
  if (needs_value && value == nullptr) return fail(Errc::invalid, "the event has no :value");
  // Arguments may be missing from an end; then those of the invocation hold.
  bool keep = *event != EventPairs::Type::invoke &&
              (value == nullptr || value->kind == Datum::Kind::nothing) && o.kind != Kind::read;
  keep |= *event == EventPairs::Type::info || *event == EventPairs::Type::fail;
  if (!keep && !take_value(value, o)) return wrong_value(o.kind, value);
  if (o.kind == Kind::read && !o.value && options.nil_reads_unknown) o.known = false;
  if (o.kind == Kind::cas && *event == EventPairs::Type::fail && options.failed_cas_missed) {
    o.matched = false;
  }
  return pairs.add(*event, std::move(o), keep);
}

}  // namespace

Status EventPairs::add(Type type, Operation operation, bool keep_arguments) {
  const std::int64_t now = now_++;
  const auto open =
      std::ranges::find(open_, operation.client, &std::pair<std::uint64_t, std::size_t>::first);
  if (type == Type::invoke) {
    if (open != open_.end()) {
      return fail(Errc::invalid,
                  fmt::format("process {} invokes an operation before its previous one completed",
                              operation.client));
    }
    operation.called = now;
    open_.emplace_back(operation.client, history_.operations.size());
    history_.operations.push_back(std::move(operation));
    return {};
  }
  if (open == open_.end()) {
    return fail(
        Errc::invalid,
        fmt::format("process {} completes an operation that it did not invoke", operation.client));
  }
  Operation& o = history_.operations[open->second];
  open_.erase(open);
  if (operation.kind != o.kind || operation.key != o.key) {
    return fail(Errc::invalid,
                fmt::format("the completion of process {} has a different :f or :key than its "
                            "invocation",
                            operation.client));
  }
  if (!keep_arguments) {
    o.value = std::move(operation.value);
    o.expected = std::move(operation.expected);
    o.accesses = std::move(operation.accesses);
  }
  o.known = operation.known;
  o.matched = operation.matched;
  if (type == Type::info) return {};  // Stays open for ever.
  o.returned = now;
  // A cas that found another value did happen: it read.
  o.outcome = type == Type::ok || !o.matched ? Outcome::ok : Outcome::fail;
  return {};
}

History EventPairs::take() {
  open_.clear();
  return std::exchange(history_, {});
}

Result<History> parse_edn(std::string_view text, const ParseOptions& options) {
  EventPairs pairs;
  TRY(for_each_map(text, [&](const Datum& map) { return add_edn_event(map, options, pairs); }));
  return pairs.take();
}

Result<History> parse_kvtxt(std::string_view text, const ParseOptions& options) {
  // The lines are EDN, except that strings have no escapes; and none needs one.
  if (const std::size_t at = text.find('\\'); at != std::string_view::npos) {
    return fail(Errc::invalid,
                fmt::format("line {}: the kvtxt format has no backslash escapes; use --format edn",
                            std::ranges::count(text.substr(0, at), '\n') + 1));
  }
  return parse_edn(text, {.failed_cas_missed = options.failed_cas_missed});
}

Result<History> parse_etcdlog(std::string_view text) {
  EventPairs pairs;
  for (std::size_t line_number = 1; !text.empty(); ++line_number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (!is_logged_event(line)) continue;
    if (const Status added = add_logged_event(line, pairs); !added) {
      return fail(Errc::invalid, fmt::format("line {}: {}", line_number, added.error().text));
    }
  }
  return pairs.take();
}

Format guess_format(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  if (text.starts_with("{:process") && text.substr(0, 200).contains(":key \"")) {
    return Format::kvtxt;
  }
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n[("), text.size()));
  const auto first = DatumReader(text).next();
  if (first && first->kind == Datum::Kind::map) {
    const bool is_event = first->find("process") != nullptr && first->find("kind") == nullptr;
    const bool is_json = !first->items.empty() && first->items[0].kind == Datum::Kind::text;
    return is_json && !is_event ? Format::jsonl : Format::edn;
  }
  if (text.starts_with("INFO") || text.contains("jepsen.util -")) return Format::etcdlog;
  return text.starts_with("{\"") ? Format::jsonl : Format::edn;
}

Result<History> parse_history(std::string_view text, Format format, const ParseOptions& options) {
  switch (format) {
    case Format::edn:
      return parse_edn(text, options);
    case Format::etcdlog:
      return parse_etcdlog(text);
    case Format::kvtxt:
      return parse_kvtxt(text, options);
    case Format::jsonl:
      return parse_jsonl(text);
  }
  return fail(Errc::invalid, "unknown history format");
}

}  // namespace lockstep::check
