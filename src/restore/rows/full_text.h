// Finds the virtual tables that mirror a table, and that an undo must keep consistent with it
// although no trigger fires.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "restore/rows/table_shape.h"

namespace lockstep::restore {

// Whether the SQL text has `name` as a word, in any letter case. It may be in a string or comment.
bool mentions(std::string_view sql, std::string_view name);

// The table or view that `index` reads, if it is a full-text index with external content. Else
// null.
const SchemaObject* external_content(const SchemaShape& schema, const TableShape& index);
// Whether `object` is the table `table`, or a view that may read it, also through other views.
bool reads_table(const SchemaShape& schema, const SchemaObject& object, const TableShape& table);

// The triggers of `table`, in the order of their creation.
std::vector<const SchemaObject*> triggers_of(const SchemaShape& schema, const TableShape& table);
// Whether `mirror` is a virtual table that a trigger of `table` may write.
bool is_mirror_of(const SchemaShape& schema, const TableShape& mirror, const TableShape& table);

}  // namespace lockstep::restore
