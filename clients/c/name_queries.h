// The queries with which NameGuard learns whether a cluster has, or its schema uses, one of a
// program's names.
//
// A transaction conflicts if a result that it has read changes, also a result of these queries. So
// they return only what concerns the given names, and no other change of the schema affects them.
#pragma once

#include <string>
#include <vector>

#include "client/stream/statement.h"
#include "sql_text.h"

namespace lockstep::library {

// Its rows are the kind and the text of each of `names` that the server has.
client::Statement server_names_query(const Names& names);

// Its rows are the title and the SQL of the schema's objects that may use one of `names`. They
// include each object in which names_used() finds one, and may include others.
client::Statement possible_users_query(const Names& names);

// It has a row if the server has one of `missing`, or if possible_users_query() of `present` has an
// object whose SQL is not in `known_users`. While the schema has `version`, which may be "" for
// none, it looks at neither and has no row.
client::Statement news_query(const std::string& version, const Names& missing, const Names& present,
                             const std::vector<std::string>& known_users);

}  // namespace lockstep::library
