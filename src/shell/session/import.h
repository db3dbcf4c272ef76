// Rows of a CSV file into a table, some hundred a request.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"

namespace lockstep::shell {

class Session;

// The first line names the columns. A table that does not exist is made, with columns of texts.
// An unquoted NULL is NULL, as `.mode csv` writes it. Errc::invalid: a line does not fit; the text
// says which, and how many rows were written before. `foreign_keys`: whether they are to be
// enforced; nothing: as the cluster has it.
Status import_csv(Session& session, const std::string& path, const std::string& table,
                  std::optional<bool> foreign_keys);

}  // namespace lockstep::shell
