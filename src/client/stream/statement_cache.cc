#include "client/stream/statement_cache.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/text/sql_tokens.h"

namespace lockstep::client {
namespace {

// Connections differ in their settings, and learn of a new schema one by one.
constexpr std::size_t kKnownPerTextMax = 8;
// A text that is longer than this part of the cache would displace many that recur more often.
constexpr std::size_t kTextShareDivisor = 16;
constexpr std::size_t kIndexBytesPerText = 96;

}  // namespace

// SQL has no zero byte, so no two scopes are spelled alike.
std::string scope_of(const std::string& cluster_id, std::int64_t schema_version,
                     const Pragmas& settings) {
  std::string scope = cluster_id + '\0';
  if (!LOCKSTEP_BUG(scope_omits_schema_version)) scope += std::to_string(schema_version);
  if (!LOCKSTEP_BUG(scope_omits_settings))
    for (const Statement& each : settings) scope.append(1, '\0').append(each.sql);
  return scope;
}

bool is_pragma_without_effect(const Statement& statement) {
  if (statement.pragma.empty() || statement.kind != Statement::Kind::read ||
      !statement.arguments.empty())
    return false;
  SqlTokens tokens(skip_to_statement(statement.sql));
  tokens.next();
  tokens.next();
  if (tokens.next() == ".") return false;
  return LOCKSTEP_BUG(any_pragma_remembered) ||
         is_one_of(statement.pragma,
                   {"busy_timeout", "cache_size", "checkpoint_fullfsync", "fullfsync",
                    "journal_mode", "journal_size_limit", "locking_mode", "mmap_size",
                    "read_uncommitted", "synchronous", "temp_store", "wal_autocheckpoint"});
}

std::optional<StatementResult> StatementCache::find(Part part, std::string_view text,
                                                    const std::string& scope) {
  const SharedLock lock(platform_);
  const Entry* const entry = use(text);
  if (entry == nullptr) return std::nullopt;
  const auto known = std::ranges::find_if(entry->known, [&](const Known& each) {
    return each.part == part &&
           (each.scope == scope || (scope.empty() && LOCKSTEP_BUG(recalled_without_version)));
  });
  if (known == entry->known.end()) return std::nullopt;
  StatementResult result;
  result.columns = known->columns;
  result.parameters = known->parameters;
  result.is_read_only = known->is_read_only;
  result.scope = known->scope;
  result.is_remembered = true;
  for (const Row& row : known->rows)
    if (!result.rows.add(row)) return std::nullopt;
  return result;
}

void StatementCache::add(Part part, std::string_view text, StatementResult& result) {
  if (result.scope.empty() || text.size() > bytes_max_ / kTextShareDivisor) return;
  Known known{part, result.scope, result.columns, result.parameters, result.is_read_only, {}};
  // A PRAGMA without effect has at most one short row, which never leaves the spool's memory.
  for (Row row; result.rows.next(row).value_or(false);) known.rows.push_back(row);
  result.rows = {};
  for (const Row& row : known.rows)
    if (!result.rows.add(row)) return;
  const SharedLock lock(platform_);
  Entry& entry = use_or_create(text);
  if (!entry.is_excluded) {
    std::erase_if(entry.known, [&](const Known& each) {
      return each.part == part && each.scope == known.scope;
    });
    if (entry.known.size() == kKnownPerTextMax) entry.known.erase(entry.known.begin());
    entry.known.push_back(std::move(known));
  }
  count_and_evict(entry);
}

void StatementCache::drop(std::string_view text) {
  const SharedLock lock(platform_);
  Entry* const entry = use(text);
  if (entry == nullptr) return;
  entry->known.clear();
  count_and_evict(*entry);
}

void StatementCache::exclude(std::string_view text) {
  if (text.size() > bytes_max_ / kTextShareDivisor) return;
  const SharedLock lock(platform_);
  Entry& entry = use_or_create(text);
  entry.is_excluded = true;
  entry.known.clear();
  count_and_evict(entry);
}

StatementCache::Entry* StatementCache::use(std::string_view text) {
  const auto found = by_text_.find(text);
  if (found == by_text_.end()) return nullptr;
  entries_.splice(entries_.begin(), entries_, found->second);
  return &entries_.front();
}

// If an allocation fails, neither container has the text.
StatementCache::Entry& StatementCache::use_or_create(std::string_view text) {
  if (Entry* const entry = use(text)) return *entry;
  std::list<Entry> created;
  created.push_back({.text = std::string(text)});
  by_text_.emplace(created.front().text, created.begin());
  entries_.splice(entries_.begin(), created);
  return entries_.front();
}

// This may destroy `changed`, which must be the first entry.
void StatementCache::count_and_evict(Entry& changed) {
  std::size_t bytes = kIndexBytesPerText + sizeof(Entry) + changed.text.size() +
                      changed.known.capacity() * sizeof(Known);
  for (const Known& known : changed.known) {
    bytes += known.scope.size();
    for (const Column& each : known.columns)
      bytes += sizeof each + each.name.size() + each.declared_type.size() + each.database.size() +
               each.table.size() + each.origin.size();
    for (const std::string& name : known.parameters) bytes += sizeof name + name.size();
    for (const Row& row : known.rows)
      for (const Value& value : row) bytes += sizeof value + value.bytes.size();
  }
  bytes_ = bytes_ + bytes - std::exchange(changed.bytes, bytes);
  // An entry that cannot fit goes first, and so displaces no other.
  if (bytes > bytes_max_) entries_.splice(entries_.end(), entries_, entries_.begin());
  while (bytes_ > bytes_max_) {
    bytes_ -= entries_.back().bytes;
    by_text_.erase(entries_.back().text);
    entries_.pop_back();
  }
}

}  // namespace lockstep::client
