// What becomes of the answers to requests with a key (sql/idempotency/keyed_answers.h) when another
// file takes the place of the database.
#pragma once

#include <sqlite3.h>

#include <string>

#include "base/ids.h"

namespace lockstep::sql {

// Of a database that is to take the place of `from` by the entry `at`: it gets the answers that are
// kept there, too. Its own stay, for it has their effects; to those who ask again, this entry has
// carried them out. Of more answers than fit into some memory, only that there were some is
// carried. Pieces of another load that it has do not stay. An error text, or "".
//
// If `to` is an earlier state of this cluster, the load is a rewind: the clients' keys that `to`
// lacks are forgotten, because their writes are undone. `has_own_stamp` says so
// (sql/backup/origin.h), and so does a newest key that `from` has with the same time and index.
// The rows of numbered senders are always carried, so that a delayed copy of a batch or of an
// upload's last step cannot run after the rewind.
std::string carry_answers(sqlite3* from, sqlite3* to, LogIndex at, bool has_own_stamp);
// Call this next. It replaces the change log of `to` (sql/changes/change_log.h), whose indexes
// belong to another history, with that of `from`. Returns an error text, or "".
std::string carry_changes(sqlite3* from, sqlite3* to);

}  // namespace lockstep::sql
