// Candidate: a database file that somebody has sent, opened to be looked at before it takes the
// place of ours. It is in a temporary file. Its schema and its tables' own expressions are as
// hostile as any statement, so they see the request's time and random numbers, and have bounds.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "sql/exec/connection.h"
#include "sql/limits/meter.h"
#include "sql/sandbox/authorizer.h"
#include "sql/sandbox/functions.h"
#include "sql/sandbox/step_budget.h"
#include "sql/util/file_header.h"

namespace lockstep::sql {

// All writes wait while a file is looked at. Where that would take ten seconds for each gigabyte,
// what is looked for is what a node would suffer from; an index that lacks rows is not.
inline constexpr std::uint64_t kCheckedFully = 128u << 20;

// Whether a file with this header can be used as it is: pages of 4,096 bytes, none of them
// reserved, UTF-8, and no auto_vacuum. Precondition: `header` is complete.
bool has_native_format(std::string_view header);
// The file of an empty database in that format.
std::string empty_native_file();

class Candidate {
 public:
  // Opens the file of this size that the VFS of `like` has as kCandidateName. `like` is entered,
  // and outlives this. It is not open if memory is not enough.
  Candidate(FileSize size, Connection& like, std::uint64_t seed);
  Candidate(const Candidate&) = delete;
  Candidate& operator=(const Candidate&) = delete;

  // False: it could not be read, and nothing else may be asked.
  [[nodiscard]] bool is_open() const { return is_open_; }
  [[nodiscard]] sqlite3* handle() const { return db_.get(); }

  // The first value of the first row, or SQLite's error in `problem`; nothing if there is one
  // already. A statement of ours, which may take what it takes.
  std::string ask(const char* sql, std::string& problem);
  // What `look` says, which sets to work what the file brings along: within the bounds.
  std::string try_out(const std::function<std::string(sqlite3*, Authorizer&)>& look);
  // Makes it the content of that database, in one transaction, and is used up by that. SQLITE_DONE,
  // or why not.
  int move_into(sqlite3* target);

 private:
  using Handle = std::unique_ptr<sqlite3, int (*)(sqlite3*)>;
  bool open(const char* name, int flags, Connection& like);
  void check_nesting();

  bool is_open_ = false;
  Chance chance_;
  StepBudget budget_;
  Meter meter_;
  Handle db_;
  std::unique_ptr<Authorizer> authorizer_;
  // Why SQLite must not load the schema, or "". ask() and try_out() then report this and do
  // nothing.
  std::string too_deep_;
};

}  // namespace lockstep::sql
