#include "api/hrana/sessions.h"

#include <fmt/format.h>

#include <array>
#include <bit>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/hash.h"

namespace lockstep::api::hrana {
namespace {

// What a stored text takes besides its own bytes.
constexpr std::size_t kStoredTextOverhead = 128;

}  // namespace

Sessions::Sessions(std::function<std::uint64_t()> random)
    : random_(std::move(random)), spent_(0, SpentHash{random_()}) {}

std::size_t Sessions::SpentHash::operator()(const SpentKey& key) const {
  const auto bytes = std::bit_cast<std::array<char, 3 * sizeof(std::uint64_t)>>(
      std::array{key.first.high, key.first.low, key.second});
  return hash64({bytes.data(), bytes.size()}, seed);
}

void Sessions::add(node::StreamId stream, std::string user, bool is_relayed) {
  const bool is_new =
      sessions_.emplace(stream, Session{.user = std::move(user), .is_relayed = is_relayed}).second;
  CHECK(is_new);
}

void Sessions::remove(node::StreamId stream, const std::string& cause, Reason reason) {
  expire(stream, cause, reason);
  const std::size_t bytes = sessions_.extract(stream).mapped().stored.bytes;
  CHECK(sessions_.empty() ? bytes == stored_bytes_ : bytes <= stored_bytes_);
  stored_bytes_ -= bytes;
}

void Sessions::expire(node::StreamId stream, const std::string& cause, Reason reason) {
  Session& session = sessions_.at(stream);
  if (const auto valid = std::exchange(session.valid, std::nullopt))
    remember({*valid, hash64(session.user)}, {.stream = stream, .cause = cause, .reason = reason});
}

void Sessions::remember(const SpentKey& key, Spent spent) {
  if (!spent_.insert_or_assign(key, std::move(spent)).second) return;
  spent_order_.push_back(key);
  CHECK(spent_order_.size() == spent_.size());
  if (spent_order_.size() <= kSpentBatonsMax()) return;
  spent_.erase(spent_order_.front());
  spent_order_.pop_front();
}

std::optional<node::StreamId> Sessions::stream_of(const Baton& baton, std::string_view user) const {
  if (LOCKSTEP_BUG(baton_reusable)) {
    for (const auto& [stream, session] : sessions_)
      if (session.last_used == baton.nonce && session.valid && session.in_transaction)
        return stream;
  }
  const auto found = baton.owner ? sessions_.find(baton.owner->stream) : sessions_.end();
  if (found == sessions_.end() || found->second.valid != baton.nonce || found->second.user != user)
    return std::nullopt;
  return found->first;
}

Sessions::Spent* Sessions::find_spent(const Baton& baton, std::string_view user) {
  const auto found = spent_.find({baton.nonce, hash64(user)});
  return found == spent_.end() ? nullptr : &found->second;
}

bool Sessions::was_last_used(node::StreamId stream, const Baton& baton) const {
  const auto found = sessions_.find(stream);
  return found != sessions_.end() && found->second.last_used == baton.nonce;
}

void Sessions::use_baton(node::StreamId stream, const Baton& baton, bool ends_transaction) {
  Session& session = sessions_.at(stream);
  session.valid.reset();
  session.last_used = baton.nonce;
  remember({baton.nonce, hash64(session.user)},
           {.stream = stream, .was_used = true, .is_ended = ends_transaction});
}

void Sessions::give_back(const Baton& baton, std::string_view user) {
  if (Spent* const spent = find_spent(baton, user)) spent->is_reported = true;
}

std::string Sessions::issue(Baton baton, std::string_view user) {
  baton.nonce = draw_nonce();
  if (baton.owner) {
    Session& session = sessions_.at(baton.owner->stream);
    CHECK(!session.valid);  // The request that gets this baton has used up the one before.
    session.valid = baton.nonce;
    session.in_transaction = baton.in_transaction;
  }
  return encode_baton(baton, user);
}

Nonce Sessions::draw_nonce() {
  const std::uint64_t high = random_();
  return {.high = high, .low = random_()};
}

bool Sessions::has_stored_sql(node::StreamId stream) const {
  return !sessions_.at(stream).stored.texts.empty();
}

std::expected<void, Failure> Sessions::StoredSql::resolve(SqlText& sql) const {
  if (!sql.id) return {};
  const auto found = texts.find(*sql.id);
  if (found == texts.end())
    return std::unexpected(failure(
        kInvalidRequest, fmt::format("the stream has no SQL stored with sql_id {}", *sql.id)));
  sql.text = found->second;
  return {};
}

std::expected<void, Failure> Sessions::StoredSql::apply(Operation& operation) {
  const SqlText& sql = operation.sql;
  if (operation.kind == Operation::Kind::close_sql) {
    if (LOCKSTEP_BUG(stored_sql_kept)) return {};
    if (const auto gone = texts.extract(*sql.id))
      bytes -= gone.mapped()->size() + kStoredTextOverhead;
    return {};
  }
  if (operation.kind != Operation::Kind::store_sql) {
    for (Step& step : operation.steps)
      if (auto resolved = resolve(step.stored); !resolved) return resolved;
    return resolve(operation.sql);
  }
  if (!texts.emplace(*sql.id, sql.text).second)
    return std::unexpected(failure(
        kInvalidRequest, fmt::format("sql_id {} is in use; free it with close_sql", *sql.id)));
  bytes += sql.text->size() + kStoredTextOverhead;
  if (texts.size() <= kStoredTextsMax() && bytes <= kStoredBytesMax()) return {};
  return std::unexpected(failure(
      kRequestTooLarge,
      fmt::format("a stream can store {} SQL texts with {} in total; free some with close_sql",
                  kStoredTextsMax(), size_text(kStoredBytesMax()))));
}

std::expected<void, Failure> Sessions::resolve_stored_sql(node::StreamId stream,
                                                          Pipeline& pipeline) {
  if (!pipeline.uses_stored_sql) return {};
  Session& session = sessions_.at(stream);
  StoredSql stored = session.stored;
  for (Operation& operation : pipeline.operations)
    if (auto applied = stored.apply(operation); !applied) return applied;
  CHECK(stored.texts.empty() == (stored.bytes == 0));
  const std::size_t all_bytes = stored_bytes_ - session.stored.bytes + stored.bytes;
  if (all_bytes > kAllStoredBytesMax())
    return std::unexpected(
        failure(kUnavailable, fmt::format("the SQL stored by all streams would exceed {}; "
                                          "close unused streams, or send the SQL text itself",
                                          size_text(kAllStoredBytesMax()))));
  stored_bytes_ = all_bytes;
  session.stored = std::move(stored);
  return {};
}

}  // namespace lockstep::api::hrana
