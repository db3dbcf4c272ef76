#include "sim/check/history/events.h"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "sim/check/history/printable.h"

namespace lockstep::check {

namespace {

// Shorter names are one edit away from ordinary words: "node" and "note".
constexpr std::size_t kTypoLengthMin = 5;

// Lower case, without separators.
std::string folded(std::string_view name) {
  std::string out;
  for (const char c : name) {
    if (std::string_view("_- :").contains(c)) continue;
    out.push_back(c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c);
  }
  return out;
}

// At most one character was added, removed or changed, or two neighbors were swapped.
bool within_one_edit(std::string_view a, std::string_view b) {
  while (!a.empty() && !b.empty() && a.front() == b.front()) {
    a.remove_prefix(1);
    b.remove_prefix(1);
  }
  while (!a.empty() && !b.empty() && a.back() == b.back()) {
    a.remove_suffix(1);
    b.remove_suffix(1);
  }
  if (a.size() <= 1 && b.size() <= 1) return true;
  return a.size() == 2 && b.size() == 2 && a[0] == b[1] && a[1] == b[0];
}

bool resembles(std::string_view name, std::string_view known) {
  const std::string a = folded(name);
  const std::string b = folded(known);
  return a == b || (b.size() >= kTypoLengthMin && within_one_edit(a, b));
}

Status take_map(const Datum& datum, const std::function<Status(const Datum&)>& take) {
  if (datum.kind != Datum::Kind::map) {
    return fail(Errc::invalid,
                fmt::format("line {}: expected an EDN map or a JSON object, found {}", datum.line,
                            excerpt(datum)));
  }
  const Status status = take(datum);
  if (status) return {};
  return fail(Errc::invalid, fmt::format("line {}: {}", datum.line, status.error().text));
}

}  // namespace

Status for_each_map(std::string_view text, const std::function<Status(const Datum&)>& take) {
  DatumReader reader(text);
  while (!reader.at_end()) {
    TRY_ASSIGN(const Datum datum, reader.next());
    if (datum.kind != Datum::Kind::list) {
      TRY(take_map(datum, take));
      continue;
    }
    for (const Datum& item : datum.items) TRY(take_map(item, take));
  }
  return {};
}

Status check_keys(const Datum& map, std::span<const std::string_view> known) {
  for (std::size_t i = 0; i + 1 < map.items.size(); i += 2) {
    const Datum& key = map.items[i];
    if (std::ranges::find(known, key.name()) != known.end()) {
      if (map.find(key.name()) == &map.items[i + 1]) continue;
      return fail(Errc::invalid, fmt::format("the key {} occurs twice", excerpt(key)));
    }
    for (const std::string_view name : known) {
      if (map.find(name) != nullptr || !resembles(key.name(), name)) continue;
      return fail(Errc::invalid,
                  fmt::format("unknown key {}; did you mean \"{}\"?", excerpt(key), name));
    }
  }
  return {};
}

Result<bool> is_nemesis_event(const Datum& event) {
  const Datum* process = event.find("process");
  if (process == nullptr || to_unsigned(process->text)) return false;
  if (folded(process->name()).contains("nemesis")) return true;
  // A fault injector under another name logs :info events for functions that no client has.
  const Datum* type = event.find("type");
  const Datum* f = event.find("f");
  constexpr std::string_view kClientFunctions[] = {"read",   "get",     "write",   "put", "cas",
                                                   "append", "acquire", "release", "txn"};
  if (type != nullptr && type->name() == "info" && f != nullptr &&
      std::ranges::count(kClientFunctions, f->name()) == 0) {
    return true;
  }
  return fail(Errc::invalid, fmt::format(":process must be a non-negative integer or :nemesis, "
                                         "found {}",
                                         excerpt(*process)));
}

bool is_scalar(const Datum& datum) {
  return datum.kind != Datum::Kind::list && datum.kind != Datum::Kind::map;
}

std::string excerpt(const Datum& datum) {
  constexpr std::size_t kBytesMax = 40;
  if (datum.kind == Datum::Kind::nothing) return "nil";
  if (datum.kind == Datum::Kind::list) return "a list";
  if (datum.kind == Datum::Kind::map) return "a map";
  std::string text = printable(std::string_view(datum.text).substr(0, kBytesMax));
  if (datum.text.size() > kBytesMax) text += "...";
  return datum.kind == Datum::Kind::text ? '"' + text + '"' : text;
}

}  // namespace lockstep::check
