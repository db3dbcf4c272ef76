// Candidate: a database in a temporary file of the executor, opened to be checked or built before
// it replaces ours. Its schema is as untrusted as any statement, so it gets the request's time,
// random numbers and limits, and is interrupted with the request.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/instruments.h"
#include "sql/exec/connection.h"
#include "sql/limits/memory.h"
#include "sql/limits/meter.h"
#include "sql/sandbox/authorizer.h"
#include "sql/sandbox/functions.h"
#include "sql/sandbox/step_budget.h"
#include "sql/util/file_header.h"

namespace lockstep::sql {

// What a load uses of the executor. All of it outlives the load.
struct LoadContext {
  Connection& connection;
  const DatabaseOptions& options;
  Interruption& interruption;
  const wire::Command& command;
  wire::Room room;
  ClusterId cluster = {};  // This cluster; nil if it has no ID.
  std::uint64_t refused_before = refused_allocations();

  // For long work outside SQLite. False: the load was cancelled.
  [[nodiscard]] bool keep_going() const;
  // Fails if the disk or the memory has failed the load, whatever SQLite has reported instead.
  [[nodiscard]] Status check_resources() const;
};

Result<std::unique_ptr<env::File>> scratch_file_with(const LoadContext& context,
                                                     std::string_view bytes);

// A larger file gets PRAGMA quick_check, which misses only an index that lacks rows. Writes wait
// during the check, and PRAGMA integrity_check takes about ten seconds a gigabyte.
inline constexpr Tunable<std::uint64_t> kCheckedFully{"load_full_check_bytes", 128u << 20};

// Whether a file with this header can be used as it is: pages of 4,096 bytes, none of them
// reserved, UTF-8, and no auto_vacuum. Precondition: `header` is complete.
bool has_native_format(std::string_view header);
// The file of an empty database in that format.
std::string empty_native_file();

class Candidate {
 public:
  // Precondition: the context's connection is entered.
  static Result<std::unique_ptr<Candidate>> open(const LoadContext& context,
                                                 std::unique_ptr<env::File> file, FileSize size);
  Candidate(const Candidate&) = delete;
  Candidate& operator=(const Candidate&) = delete;

  [[nodiscard]] sqlite3* handle() const { return db_.get(); }
  [[nodiscard]] StepBudget& budget() { return budget_; }

  // Calls `look`, which may evaluate the file's expressions, within the request's limits. Returns
  // its error, or "".
  std::string try_out(const std::function<std::string(sqlite3*, Authorizer&)>& look);
  // Makes it the content of that database, in one transaction, and is used up by that. SQLITE_DONE,
  // or why not.
  int move_into(sqlite3* target);

 private:
  using Handle = std::unique_ptr<sqlite3, int (*)(sqlite3*)>;
  explicit Candidate(const LoadContext& context);
  bool connect();
  void configure(FileSize size);

  const LoadContext& context_;
  FunctionState functions_;
  StepBudget budget_;
  Meter meter_;
  Handle db_;
  std::unique_ptr<Authorizer> authorizer_;
  // Why SQLite must not or cannot load the schema, or "". try_out() then reports this and does
  // nothing.
  std::string schema_problem_;
};

}  // namespace lockstep::sql
