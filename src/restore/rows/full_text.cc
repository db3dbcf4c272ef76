#include "restore/rows/full_text.h"

#include <algorithm>

#include "base/text/sql_tokens.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"

namespace lockstep::restore {
namespace {

// The name, in lower case, of the table or view that an external-content index reads.
std::string content_of_index(std::string_view sql) {
  for (const sql::ModuleText::Option& option : sql::module_text(sql).options) {
    if (option.key.empty() || !std::string_view("content").starts_with(option.key)) continue;
    return bare_name(option.value);
  }
  return "";
}

}  // namespace

bool mentions(std::string_view sql, std::string_view name) {
  const std::string text = sql::to_lower(sql);
  const std::string word = sql::to_lower(name);
  for (std::size_t at = text.find(word); at != std::string::npos; at = text.find(word, at + 1)) {
    const std::size_t end = at + word.size();
    if ((at == 0 || !sql::is_word(text[at - 1])) &&
        (end == text.size() || !sql::is_word(text[end])))
      return true;
  }
  return text.contains(sql::name_in_quotes(word));
}

const SchemaObject* external_content(const SchemaShape& schema, const TableShape& index) {
  if (!index.module.is_index_only() || index.module.keeps_no_text()) return nullptr;
  return schema.object(content_of_index(schema.object(index.name, false)->sql), false);
}

bool reads_table(const SchemaShape& schema, const SchemaObject& object, const TableShape& table) {
  if (object.type != "view") return object.name == table.name;
  std::vector<const SchemaObject*> views = {&object};
  for (std::size_t i = 0; i < views.size(); ++i) {
    if (mentions(views[i]->sql, table.name)) return true;
    for (const SchemaObject& other : schema.objects)
      if (other.type == "view" && std::ranges::count(views, &other) == 0 &&
          mentions(views[i]->sql, other.name))
        views.push_back(&other);
  }
  return false;
}

std::vector<const SchemaObject*> triggers_of(const SchemaShape& schema, const TableShape& table) {
  const std::string name = sql::to_lower(table.name);
  std::vector<const SchemaObject*> triggers;
  for (const SchemaObject& object : schema.objects)
    if (object.type == "trigger" && object.table == name) triggers.push_back(&object);
  return triggers;
}

bool is_mirror_of(const SchemaShape& schema, const TableShape& mirror, const TableShape& table) {
  return mirror.module.is_virtual() &&
         std::ranges::any_of(triggers_of(schema, table), [&](const SchemaObject* trigger) {
           return mentions(trigger->sql, mirror.name);
         });
}

}  // namespace lockstep::restore
