// A workload file: the user's schema, weighted transactions and invariants. It is SQL, divided into
// sections by comments that begin with "-- @". docs/testing/workloads.md describes the format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/rng.h"

namespace lockstep::sim {

inline constexpr std::size_t kWorkloadBytesMax = 16U << 20U;

struct UserStatement {
  std::string sql;
  std::size_t line = 0;
  std::vector<std::string> parameters = {};  // The distinct names in it, without the colon.
};

struct UserParameter {
  enum class Kind : std::uint8_t { integer, text, choice, unique };
  std::string name;
  Kind kind = Kind::integer;
  std::int64_t min = 0;  // Of the value, or of the length of a text.
  std::int64_t max = 0;
  std::vector<std::string> choices = {};  // Each as JSON.
};

// What a client does when it gets no result.
enum class Retry : std::uint8_t { never, blindly, with_key };

struct UserTransaction {
  std::string name;
  std::string step_name = {};  // The name in a plan, which is unique and has no "#".
  std::size_t line = 0;
  std::uint64_t weight = 1;
  Retry retry = Retry::never;
  std::vector<UserParameter> parameters = {};
  std::vector<UserStatement> statements = {};
};

// A query that returns no rows while the invariant holds.
struct SqlInvariant {
  std::string name;
  std::string sql;
  std::size_t line = 0;  // 0 for one from the command line.
};

struct WorkloadFile {
  std::vector<UserStatement> setup;
  bool foreign_keys = false;
  std::vector<UserTransaction> transactions;
  std::vector<SqlInvariant> invariants;
  std::vector<std::string> warnings;  // Each is "line N: " and a likely mistake there.
};

// Checks the structure, but not the SQL. Errc::invalid: "line N: " and what is wrong there.
Result<WorkloadFile> parse_workload(std::string_view text);
// The invariant of an --invariant flag, which is named by its text.
Result<SqlInvariant> parse_invariant(std::string_view sql);

// The JSON body of a request with these statements.
std::string setup_body(const std::vector<UserStatement>& statements);
// The JSON of each parameter, by its name. Those of the kind `unique` get the value `serial`.
std::map<std::string, std::string> draw_parameters(const UserTransaction& transaction, Rng& rng,
                                                   std::uint64_t serial);
// The body of a request with the values of draw_parameters().
std::string transaction_body(const UserTransaction& transaction, Rng& rng, std::uint64_t serial);

}  // namespace lockstep::sim
