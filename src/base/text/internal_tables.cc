#include "base/text/internal_tables.h"

namespace lockstep {

bool InternalTables::is_created_by(std::span<const std::string_view> tokens) {
  const auto word = [&tokens](std::size_t at) {
    std::string text(at < tokens.size() ? tokens[at] : "");
    for (char& c : text)
      if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    return text;
  };
  const bool is_virtual = word(1) == "virtual";
  std::size_t at = is_virtual ? 3 : 2;
  if (word(0) != "create" || word(at - 1) != "table") return false;
  if (word(at) == "if") at += 3;
  const std::string spelt = word(at);
  const bool is_quoted = spelt.size() > 2 && std::string_view("\"'`[").contains(spelt.front());
  const std::string name = is_quoted ? spelt.substr(1, spelt.size() - 2) : spelt;
  if (!is_virtual)
    return name == "sqlite_sequence" || name.starts_with("sqlite_stat") || shadows_.contains(spelt);

  const std::string module = word(at + 2);
  if (module.starts_with("fts"))
    for (const char* const suffix :
         {"config", "content", "data", "docsize", "idx", "segdir", "segments", "stat"})
      shadows_.insert('\'' + name + '_' + suffix + '\'');
  if (module.starts_with("rtree") || module == "geopoly")
    for (const char* const suffix : {"node", "parent", "rowid"})
      shadows_.insert('"' + name + '_' + suffix + '"');
  return false;
}

}  // namespace lockstep
