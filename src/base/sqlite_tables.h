// Counts the tables of a SQLite database file without SQLite, which the shell does not link. It
// walks the b-tree of sqlite_schema ("Database File Format", sections 1.6 and 2.6). Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>

namespace lockstep {

// Fills `bytes` from the file at `offset`. Returns false if it cannot fill all of them.
using ReadFileBytes = std::function<bool(std::uint64_t offset, std::span<char> bytes)>;

// Tables whose names begin with "sqlite_" do not count, and neither do views. Returns nullopt if
// the schema is unreadable or malformed.
[[nodiscard]] std::optional<std::uint64_t> count_sqlite_tables(const ReadFileBytes& read);

}  // namespace lockstep
