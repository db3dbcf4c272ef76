// The database as SQL text, made of reads of one request, which see one state of it. For nodes that
// have no /db/backup; the text has the frame that theirs has.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace lockstep::shell {

class Session;

struct DumpTarget {
  std::function<Status(std::string_view)> write;
  std::function<Status()> clear;  // forgets what was written: it begins anew
};

// Only `tables`, with their indexes and triggers, if there are any. Errc::not_found: one of them
// does not exist.
Status dump(Session& session, const std::vector<std::string>& tables, const DumpTarget& target);

// A SELECT whose rows are those of a table as they stand behind VALUES. `exact`: texts beyond ASCII
// as bytes, for what is no UTF-8, which JSON cannot carry.
std::string select_values(const std::string& table, const std::vector<std::string>& columns,
                          bool with_rowid, bool exact);

}  // namespace lockstep::shell
