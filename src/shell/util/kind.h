// What a statement is to a shell that collects transactions, repeats reads at another node, and
// knows that a PRAGMA of one request is forgotten in the next.
#pragma once

#include <string>
#include <string_view>

namespace lockstep::shell {

enum class Kind {
  begin,      // BEGIN, alone or with the words that may follow it
  commit,     // COMMIT or END
  rollback,   // ROLLBACK, not to a savepoint
  savepoint,  // outside of a transaction it begins one
  release,
  rollback_to,
  read,             // cannot change anything, so that it may be asked twice
  foreign_keys_on,  // PRAGMA foreign_keys = ...
  foreign_keys_off,
  other,
};
Kind kind_of(std::string_view sql);
// A statement of one of those two kinds.
std::string foreign_keys_pragma(bool on);
// Without quotes, in lower case. Precondition: of kind savepoint, release or rollback_to.
std::string savepoint_of(std::string_view sql);

}  // namespace lockstep::shell
