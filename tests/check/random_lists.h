// Small random histories of transactions over lists, and what they may be: the definitions of three
// isolation levels, written down as directly as possible. The yardsticks of check_isolation().
#pragma once

#include <string_view>

#include "base/rng.h"
#include "sim/check/txn/lists.h"

namespace lockstep::check {

// How the database of a history behaves.
enum class Store {
  strict,   // one transaction after the other, each between its call and its return
  stale,    // one after the other, but reads may be of the past
  snapshot  // each sees the moment of its call; writers of one key exclude each other, mostly
};

struct ListShape {
  Store store = Store::strict;
  std::uint32_t transactions = 6;
  std::uint32_t processes = 3;
  std::uint32_t keys = 2;
  std::uint32_t info_percent = 10;
  std::uint32_t fail_percent = 10;
  std::uint32_t wrong_percent = 0;  // of lists in which something is changed
  bool ends_with_reads = false;     // of every key, by one more transaction
};
ListHistory random_lists(Rng& rng, const ListShape& shape);

// Some order of all that is ok, and of some that is not known, explains every list. `realtime`: one
// in which nothing comes before what had returned when it was called. At most 10 transactions.
bool brute_force_serializable(const ListHistory& history, bool realtime);
// Some order of commits does, where each transaction sees a moment before its commit, since which
// nobody else committed a change of a key that it changes.
bool brute_force_snapshot_isolation(const ListHistory& history);

// "ax1 ry12; ry": a transaction appends 1 to x and sees y = [1 2], another one sees y empty. All at
// the same time, in processes of their own. "!" before a transaction: it failed; "?": nobody knows.
ListHistory lists_of(std::string_view notation);

}  // namespace lockstep::check
