#include "sim/clients/any_request.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "sim/clients/sql_grammar.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kBytesPerStatement = 200;

std::string quoted(std::string_view text) {
  std::string out;
  append_json_string(out, text);
  return out;
}

std::string grammar(Rng& rng) {
  std::vector<std::uint8_t> bytes(kBytesPerStatement);
  for (std::uint8_t& byte : bytes) byte = static_cast<std::uint8_t>(rng.below(256));
  Choices choices(bytes.data(), bytes.size());
  return sim::quoted(grammar_statement(choices));
}

// What the grammar leaves to others: parameters, counters of the connection, long rows.
std::string by_hand(Rng& rng) {
  const std::uint64_t n = rng.below(1'000);
  const std::uint64_t bytes = 5'000 + n * 60;
  const std::array texts = {
      fmt::format(R"j(["INSERT INTO log(x) VALUES(?)", {}])j", n),
      fmt::format(R"j(["INSERT INTO log(x,y) VALUES(:a,$b)", {{"a":"{}","b":null}}])j", n),
      fmt::format(R"j(["INSERT INTO u(k,v,n) VALUES(?,?,?) RETURNING *", "k{}", 1.5, true])j", n),
      fmt::format(R"j(["UPDATE t SET a = ?, n = n + 1 WHERE id = ?", [1,2,{}], {}])j", n % 256,
                  n % 12),
      std::string(R"j("INSERT INTO log(x,y) VALUES(last_insert_rowid(), changes())")j"),
      std::string(R"j("SELECT last_insert_rowid(), changes(), count(*) FROM log")j"),
      fmt::format(R"j("INSERT INTO log(x) VALUES(zeroblob({}))")j", bytes),
      std::string(R"j("")j"),
      std::string(R"j("-- nothing")j"),
  };
  return texts[rng.below(texts.size())];
}

std::string body_of(Rng& rng) {
  std::string body = "[";
  const std::uint64_t statements = rng.chance(1, 3) ? rng.between(2, 5) : 1;
  for (std::uint64_t i = 0; i < statements; ++i) {
    if (i > 0) body += ",";
    const bool from_grammar = rng.chance(3, 4);
    body += from_grammar ? grammar(rng) : by_hand(rng);
  }
  return body + "]";
}

struct Odd {
  const char* method;
  const char* target;
  const char* body;
  unsigned status;
};
constexpr std::array kOdd = {
    Odd{"POST", "/db/execute", "", 400},
    Odd{"POST", "/db/execute", "[]", 400},
    Odd{"POST", "/db/execute", "{}", 400},
    Odd{"POST", "/db/request", "[\"SELECT 1\"", 400},
    Odd{"POST", "/db/query", "[[\"SELECT ?\", [256]]]", 400},
    Odd{"POST", "/db/query", "[[\"SELECT ?\", 1e999]]", 400},
    Odd{"POST", "/db/query?timeout=soon", "[\"SELECT 1\"]", 400},
    Odd{"POST", "/db/query?freshness_strict", "[\"SELECT 1\"]", 400},
    Odd{"GET", "/db/query?q=", "", 400},
    Odd{"DELETE", "/db/execute", "", 405},
    Odd{"GET", "/nowhere", "", 404},
    Odd{"OPTIONS", "/nowhere", "", 200},
    Odd{"POST", "/db/execute?queue", "[[\"SELECT ?\", [256]]]", 400},
    Odd{"GET", "/status", "", 200},
    Odd{"GET", "/nodes?nonvoters&ver=2", "", 200},
    Odd{"GET", "/settings", "", 200},
    Odd{"GET", "/db/hash", "", 200},
};

}  // namespace

std::string any_setup() {
  std::vector<std::string> statements = grammar_schema();
  for (std::string& statement : statements) statement = sim::quoted(statement);
  return fmt::format("[{}]", fmt::join(statements, ","));
}

AnyRequest any_request(std::uint64_t seed, Duration timeout) {
  Rng rng = Rng(seed).derive("any request");
  AnyRequest any;
  if (rng.chance(1, 10)) {
    const Odd& odd = kOdd[rng.below(kOdd.size())];
    any.request = {.method = odd.method, .target = odd.target, .headers = {}, .body = odd.body};
    any.request.headers.emplace_back("content-type", "application/json");
    any.status = odd.status;
    return any;
  }
  const auto flag = [&rng](const char* text, unsigned n) {
    return rng.chance(1, n) ? std::string(text) : std::string();
  };
  const auto option = [&](const char* name, unsigned n, bool& set) {
    set = rng.chance(1, n);
    return set ? std::string("&") + name : std::string();
  };
  const std::uint64_t endpoint = rng.below(5);
  std::string target = endpoint < 2 ? "/db/execute" : endpoint < 4 ? "/db/request" : "/db/query";
  target += fmt::format("?raft_index&timeout={}ms", timeout / milliseconds(1));
  target += flag("&transaction", 3);
  target += flag("&db_timeout=1ms", 6);
  target += option("associative", 6, any.render.associative);
  target += option("blob_array", 6, any.render.blob_array);
  target += option("pretty", 10, any.render.pretty);
  any.render.raft_index = true;
  if (endpoint >= 2) {
    constexpr std::array kLevels = {"none", "weak", "linearizable", "strong", "auto"};
    target += std::string("&level=") + kLevels[rng.below(kLevels.size())];
    const bool fresh = rng.chance(1, 4);
    if (fresh) target += "&freshness=1s" + flag("&freshness_strict", 2);
  } else {
    target += flag("&noparse", 6);
  }
  any.is_judged = endpoint < 4;
  any.request = {.method = "POST",
                 .target = std::move(target),
                 .headers = {{"content-type", "application/json"}},
                 .body = body_of(rng)};
  return any;
}

}  // namespace lockstep::sim
