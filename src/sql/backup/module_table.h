// What a dump must know of a virtual table to write it as text that makes it anew: SQLite's modules
// do not say themselves which of their tables hold data, and where.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace lockstep::sql {

struct ModuleTraits;

class ModuleTable {
 public:
  // An ordinary table.
  ModuleTable() = default;
  // Made by this statement, which may make an ordinary one, too.
  explicit ModuleTable(std::string_view sql);

  [[nodiscard]] bool is_virtual() const { return !module_.empty(); }
  // In lower case.
  [[nodiscard]] const std::string& module() const { return module_; }
  // Its module comes from a loaded extension, so how it stores its rows is not known.
  [[nodiscard]] bool is_of_extension() const;
  // No request may make a table of this module.
  [[nodiscard]] bool is_unknown() const {
    return is_virtual() && traits_ == nullptr && !is_of_extension();
  }
  // It has rows of its own, not only a view of others'.
  [[nodiscard]] bool has_rows() const;
  // Its rows have ids beside its columns, which matter to whoever joins it to others.
  [[nodiscard]] bool has_row_ids() const;
  [[nodiscard]] bool is_full_text() const;
  // An index without its text, which is in another table or view, or was not kept.
  [[nodiscard]] bool is_index_only() const { return text_ != Text::own; }
  [[nodiscard]] bool keeps_no_text() const { return text_ == Text::nowhere; }
  // Its last hidden column is data: the language of a row.
  [[nodiscard]] bool has_language() const { return has_language_; }
  // The tables in which the module keeps what it has are called as this one, '_', and these.
  [[nodiscard]] std::span<const std::string_view> shadows() const;

 private:
  enum class Text { own, elsewhere, nowhere };

  std::string module_;
  const ModuleTraits* traits_ = nullptr;
  Text text_ = Text::own;
  bool has_language_ = false;
};

// Two of the shadows are there only with some options, and else anybody's table may have their
// names. `name`, in lower case, and `sql` are of such a table.
bool only_looks_like_a_shadow(std::string_view name, std::string_view sql);

}  // namespace lockstep::sql
