#include "api/http/params.h"

#include <algorithm>
#include <array>
#include <initializer_list>

#include "api/http/url.h"
#include "api/text/go_format.h"
#include "base/duration.h"

namespace lockstep::api {
namespace {

// All names that mean something to some endpoint.
constexpr auto kNames = std::to_array<std::string_view>({"associative",
                                                         "blob_array",
                                                         "compress",
                                                         "db_timeout",
                                                         "fmt",
                                                         "freshness",
                                                         "index",
                                                         "key",
                                                         "leader",
                                                         "level",
                                                         "linearizable_timeout",
                                                         "min_index",
                                                         "noleader",
                                                         "nonvoters",
                                                         "noparse",
                                                         "norwrandom",
                                                         "norwtime",
                                                         "plain",
                                                         "pretty",
                                                         "q",
                                                         "queue",
                                                         "raft_index",
                                                         "redirect",
                                                         "retries",
                                                         "sync",
                                                         "tables",
                                                         "timeout",
                                                         "timings",
                                                         "trailing_logs",
                                                         "transaction",
                                                         "vacuum",
                                                         "ver",
                                                         "wait",
                                                         "freshness_strict",
                                                         "qualify_columns"});

// The place of one of them, found when this is compiled.
struct Name {
  consteval Name(const char* name)
      : at(static_cast<std::size_t>(std::ranges::find(kNames, std::string_view(name)) -
                                    kNames.begin())) {
    if (at == kNames.size()) throw "no such name";
  }
  std::size_t at;
};

// The first value of each name that is there.
class Values {
 public:
  explicit Values(const QueryValues& query) {
    for (const auto& [name, value] : query.pairs()) {
      const auto known = std::ranges::find(kNames, name);
      if (known == kNames.end()) continue;
      const std::string*& first = first_[static_cast<std::size_t>(known - kNames.begin())];
      if (first == nullptr) first = &value;
    }
  }
  [[nodiscard]] bool contains(Name name) const { return first_[name.at] != nullptr; }
  // Empty if it is not there.
  [[nodiscard]] std::string_view operator[](Name name) const {
    return contains(name) ? std::string_view(*first_[name.at]) : std::string_view();
  }

 private:
  std::array<const std::string*, kNames.size()> first_{};
};

// Values that no endpoint may see in a bad form; checked on every path.
Status check_values(const Values& values) {
  if (values.contains("freshness_strict") && !values.contains("freshness")) {
    return fail(Errc::invalid, "freshness_strict requires freshness");
  }
  for (const Name name :
       std::initializer_list<Name>{"timeout", "freshness", "db_timeout", "linearizable_timeout"}) {
    if (values.contains(name) && !parse_signed_duration(values[name])) {
      return fail(Errc::invalid, std::string(kNames[name.at]) + " is not a valid duration");
    }
  }
  if (values["min_index"].starts_with('-'))
    return fail(Errc::invalid, "min_index must not be negative");
  for (const Name name : std::initializer_list<Name>{"retries", "trailing_logs", "min_index"}) {
    if (values.contains(name) && !parse_integer(values[name])) {
      return fail(Errc::invalid, std::string(kNames[name.at]) + " is not a valid integer");
    }
  }
  if (values.contains("q") && values["q"].empty()) {
    return fail(Errc::invalid, "query parameter not set");
  }
  return {};
}

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return lower;
}

// "a, b" as two names; what is empty is none.
Result<std::vector<std::string>> names_in(std::string_view list) {
  if (std::ranges::count(list, ',') >= 1'000)
    return fail(Errc::invalid, "the tables parameter lists more than 1000 tables");
  std::vector<std::string> names;
  while (!list.empty()) {
    const std::size_t comma = std::min(list.find(','), list.size());
    const std::string_view name = list.substr(0, comma);
    const std::size_t first = name.find_first_not_of(" \t");
    if (first != std::string_view::npos)
      names.emplace_back(name.substr(first, name.find_last_not_of(" \t") - first + 1));
    list.remove_prefix(std::min(comma + 1, list.size()));
  }
  return names;
}

Level parse_level(const std::string& text) {
  if (text == "none") return Level::none;
  if (text == "strong") return Level::strong;
  if (text == "auto") return Level::automatic;
  if (text == "linearizable") return Level::linearizable;
  return Level::weak;
}

// Within [0, a day]: what a client writes must not make time overflow.
std::optional<Duration> duration_of(std::string_view value) {
  const auto duration = parse_signed_duration(value);
  if (!duration) return std::nullopt;
  return std::clamp(*duration, Duration::zero(), Duration(std::chrono::hours(24)));
}

// Nothing, if it is 0 or what lies below.
std::optional<std::uint64_t> number_of(std::string_view value) {
  const auto number = parse_integer(value);
  if (!number || *number <= 0) return std::nullopt;
  return static_cast<std::uint64_t>(*number);
}

void set_flags(const Values& values, Params& params) {
  struct Flag {
    Name name;
    bool& flag;
  };
  for (const auto& [name, flag] : std::initializer_list<Flag>{
           {"pretty", params.render.pretty},
           {"timings", params.render.timings},
           {"associative", params.render.associative},
           {"blob_array", params.render.blob_array},
           {"qualify_columns", params.render.qualify_columns},
           {"raft_index", params.render.raft_index},
           {"transaction", params.transaction},
           {"queue", params.queue},
           {"redirect", params.redirect},
           {"noparse", params.no_parse},
           {"norwrandom", params.keeps_random},
           {"norwtime", params.keeps_time},
           {"noleader", params.no_leader},
           {"leader", params.of_leader},
           {"nonvoters", params.non_voters},
           {"sync", params.sync},
           {"wait", params.wait},
           {"freshness_strict", params.freshness_strict},
           {"vacuum", params.vacuum},
           {"plain", params.plain},
           {"compress", params.compress},
       })
    flag = values.contains(name);
}

}  // namespace

Result<Params> parse_params(std::string_view raw_query) {
  if (raw_query.empty()) return Params{};
  TRY_ASSIGN(const auto query, parse_query(raw_query));
  const Values values(query);
  TRY(check_values(values));
  Result<Params> result;
  Params& params = *result;
  set_flags(values, params);
  if (values.contains("q")) params.q = values["q"];
  params.level = parse_level(lower_case(values["level"]));
  params.freshness = duration_of(values["freshness"]).value_or(Duration::zero());
  params.db_timeout = duration_of(values["db_timeout"]).value_or(Duration::zero());
  params.timeout = duration_of(values["timeout"]).value_or(params.timeout);
  params.has_timeout = duration_of(values["timeout"]).has_value();
  params.linearizable_timeout = duration_of(values["linearizable_timeout"]);
  // Without one it is the configured number, as in rqlite.
  params.trailing_logs = number_of(values["trailing_logs"]);
  params.index = number_of(values["index"]);
  params.min_index = number_of(values["min_index"]).value_or(0);
  params.format = lower_case(values["fmt"]);
  TRY_ASSIGN(params.tables, names_in(values["tables"]));
  params.key = values["key"];
  params.version = values["ver"];
  return result;
}

}  // namespace lockstep::api
