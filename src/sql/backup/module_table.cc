#include "sql/backup/module_table.h"

#include <algorithm>
#include <array>
#include <utility>

#include "sql/extensions.h"
#include "sql/util/schema_text.h"

namespace lockstep::sql {
namespace {

// The first is `content`: it is there only where the text is the table's own, so another table may
// have that name.
constexpr std::array<std::string_view, 5> kFts4Shadows = {"content", "docsize", "segdir",
                                                          "segments", "stat"};
constexpr std::array<std::string_view, 5> kFts5Shadows = {"content", "config", "data", "docsize",
                                                          "idx"};
constexpr std::array<std::string_view, 3> kTreeShadows = {"node", "parent", "rowid"};

enum class ModuleRows { none, without_ids, with_ids };

}  // namespace

struct ModuleTraits {
  std::string_view module;
  ModuleRows rows;
  std::span<const std::string_view> shadows;
};

namespace {

// Those of Authorizer, which lets no others be made but those of extensions.
constexpr ModuleTraits kModuleTraits[] = {{"fts3", ModuleRows::with_ids, kFts4Shadows},
                                          {"fts4", ModuleRows::with_ids, kFts4Shadows},
                                          {"fts5", ModuleRows::with_ids, kFts5Shadows},
                                          {"geopoly", ModuleRows::with_ids, kTreeShadows},
                                          {"rtree", ModuleRows::without_ids, kTreeShadows},
                                          {"rtree_i32", ModuleRows::without_ids, kTreeShadows},
                                          {"fts3tokenize", ModuleRows::none, {}},
                                          {"fts4aux", ModuleRows::none, {}},
                                          {"fts5vocab", ModuleRows::none, {}}};

bool is_nothing(const std::string& value) {
  return value.empty() || value == "''" || value == "\"\"" || value == "``" || value == "[]";
}

}  // namespace

ModuleTable::ModuleTable(std::string_view sql) {
  ModuleText text = module_text(sql);
  module_ = std::move(text.name);
  const auto* const found = std::ranges::find(kModuleTraits, module_, &ModuleTraits::module);
  if (found != std::end(kModuleTraits)) traits_ = found;
  const bool is_fts5 = module_ == "fts5";
  if (!is_fts5 && module_ != "fts4") return;
  for (const ModuleText::Option& option : text.options) {
    // FTS5 takes the beginning of an option's name for it.
    const bool is_content =
        is_fts5 ? !option.key.empty() && std::string_view("content").starts_with(option.key)
                : option.key == "content";
    if (is_content) text_ = is_nothing(option.value) ? Text::nowhere : Text::elsewhere;
    has_language_ = has_language_ || (!is_fts5 && option.key == "languageid");
  }
}

bool ModuleTable::is_of_extension() const {
  return is_extension_module(module_);
}

bool ModuleTable::is_full_text() const {
  return traits_ != nullptr && traits_->rows != ModuleRows::none && module_.starts_with("fts");
}

bool ModuleTable::has_rows() const {
  if (!is_virtual()) return true;
  return traits_ != nullptr && traits_->rows != ModuleRows::none && !is_index_only();
}

bool ModuleTable::has_row_ids() const {
  return traits_ != nullptr && traits_->rows == ModuleRows::with_ids;
}

std::span<const std::string_view> ModuleTable::shadows() const {
  if (traits_ == nullptr) return {};
  return is_index_only() ? traits_->shadows.subspan(1) : traits_->shadows;
}

bool only_looks_like_a_shadow(std::string_view name, std::string_view sql) {
  if (name.ends_with("_stat")) return !sql.ends_with("(id INTEGER PRIMARY KEY, value BLOB)");
  return name.ends_with("_docsize") && !sql.contains("(id INTEGER PRIMARY KEY, sz BLOB") &&
         !sql.ends_with("(docid INTEGER PRIMARY KEY, size BLOB)");
}

}  // namespace lockstep::sql
