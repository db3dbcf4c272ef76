#include "sql/restore/refusal_text.h"

#include <string_view>
#include <utility>

namespace lockstep::sql {
namespace {

constexpr std::pair<std::string_view, std::string_view> kPlainerPhrases[] = {
    {"it is no SQLite database", "it is not a SQLite database"},
    {"its header names no size that pages can have", "its header has an invalid page size"},
    {"it is cut short: it does not end with a whole page",
     "it is truncated: its size is not a multiple of its page size. Copy or download it again"},
    {"to check it takes too long",
     "checking it exceeded the work limit. Drop indexes on expensive expressions and try again"},
    {"it was given up before it was complete",
     "the upload was cancelled after 60 s without progress. Send the file again"},
    {"it is not what was sent", "its size or checksum changed in transit. Send the file again"},
    {"no room for the file", "the nodes do not have enough free disk space for the file"},
    {"its schema has a text for ", "its schema has a CREATE statement for "},
    {" that SQLite does not write",
     " that SQLite would not have written; sqlite_schema was edited or is corrupt"},
    {" hides what SQLite has under that name", " has the name of a built-in table. Rename it"},
    {" of a module that has no tables", " of an unsupported virtual table module. Drop it"},
    {"its sqlite_stat1 is not that table",
     "its sqlite_stat1 table has a non-standard definition. Drop it"},
    {" refer to a table of the node's own",
     " with a foreign key to an internal sqlite_lockstep_ table"},
    {"what it calls sqlite_lockstep_keys or _load is not that table",
     "it has an object whose name starts with sqlite_lockstep, which is reserved"}};

}  // namespace

std::string explain_refusal(std::string reason) {
  for (const auto& [stored, plain] : kPlainerPhrases)
    if (const std::size_t at = reason.find(stored); at != std::string::npos)
      reason.replace(at, stored.size(), plain);
  return reason;
}

}  // namespace lockstep::sql
