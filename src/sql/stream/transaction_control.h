// Recognises the plain forms of BEGIN, COMMIT and ROLLBACK, which a stream can handle without a
// connection. Every other text, including a malformed one, is left to SQLite.
#pragma once

#include <cstdint>
#include <string_view>

namespace lockstep::sql {

enum class TransactionControl : std::uint8_t {
  none,
  begin_deferred,
  begin_read_only,  // libSQL's BEGIN TRANSACTION READONLY.
  commit,
  rollback,
};

TransactionControl transaction_control_of(std::string_view sql);

// The lock that a plain form of BEGIN takes at once.
enum class WriteLock : std::uint8_t { none, immediate, exclusive };
WriteLock write_lock_of(std::string_view sql);

// Whether a statement with this first word begins or ends a transaction or a savepoint.
bool is_transaction_word(std::string_view word);
// Whether a statement with this first word can run only on the executor.
bool is_writing_word(std::string_view word);

}  // namespace lockstep::sql
