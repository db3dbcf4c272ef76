// What one page adds to the hash of a database (sql/vfs/database_hash.h): a 64-bit mix of its
// number and of those of its bytes that are the same on every replica.
//
// SQLite gives no such promise for all of them, and replicas put entries into transactions as they
// arrive. Equal are the pages' content and where it lies. Not equal, and left out here:
//   - in page 1 the change counter, "version-valid-for" and the library's version: they follow
//     from the number of transactions;
//   - in a page of a b-tree what lies between the cell pointers and the cells: a page that was used
//     and given back in a transaction, and is used again, may keep there what a statement that was
//     rolled back had written;
//   - likewise in the last page of a long value what lies behind the value. Where that begins, its
//     owner knows alone; but as SQLite chooses how much of a value stays in the owner's page, the
//     first 514 bytes here are always the value's (SQLite, "Database File Format", 1.6). Only
//     they count.
// Unused pages are left out altogether, by the caller, who knows which they are.
#pragma once

#include <cstdint>
#include <string_view>

namespace lockstep::sql {

// `bytes` are the whole page. Never 0.
std::uint64_t page_term(std::uint32_t page, std::string_view bytes);

// The parts of a page that page_term() looks at: [first_begin, first_end) and [second_begin,
// second_end), in this order; the second may be empty.
struct PageParts {
  std::uint32_t first_begin = 0;
  std::uint32_t first_end = 0;
  std::uint32_t second_begin = 0;
  std::uint32_t second_end = 0;
};
// Of any page but the first 100 bytes of page 1.
PageParts parts_of_page(std::uint32_t page, std::string_view bytes);

}  // namespace lockstep::sql
