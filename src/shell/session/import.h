// .import: inserts the rows of a CSV file into a table, all of them or none. A small file is one
// transaction. A large one goes to a staging table first, and one transaction then moves it.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "shell/util/csv.h"

namespace lockstep::shell {

class Session;

struct ImportOptions {
  std::string path;
  std::string table;
  CsvOptions csv;
  bool has_header = true;            // If not, the fields fill an existing table by position.
  bool commits_batches = false;      // Each batch commits by itself, and stays after a failure.
  std::optional<bool> foreign_keys;  // Without a value, the cluster's setting holds.
};

// The header names the columns. A table that does not exist is created with TEXT columns. An
// unquoted field that equals .nullvalue is NULL. An error names the line and says what was kept.
Status import_csv(Session& session, const ImportOptions& options);

}  // namespace lockstep::shell
