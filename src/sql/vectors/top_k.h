// libSQL's table-valued function vector_top_k(INDEX, QUERY, K). Its column `id` has the rowids of
// the K nearest rows, or their primary keys if the table has no rowid (docs/reference/vectors.md).
#pragma once

struct sqlite3;

namespace lockstep::sql::vectors {

// Returns SQLite's result code. An extension that defines the name later replaces it.
int install_top_k(sqlite3* db);

}  // namespace lockstep::sql::vectors
