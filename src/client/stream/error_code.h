// The code of a stream's error (docs/guide/transactions.md). It is parsed once, when its response
// is read. Decisions use the enum, and the text is only for showing the code.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

namespace lockstep::client {

// The codes on which the client or one of its users decides. error_code.cc has their texts.
enum class Code : std::uint8_t {
  none,   // Nothing has failed.
  other,  // Any code that is not listed here.

  already_committed,
  baton_reused,
  idempotency_key_reused,
  leader_too_old,
  outcome_unknown,
  request_too_large,
  response_too_large,
  stream_expired,
  transaction_aborted,
  transaction_timeout,
  unauthorized,
  unavailable,
  wrong_cluster,

  sqlite_auth,
  sqlite_busy,
  sqlite_busy_snapshot,
  sqlite_cantopen,
  sqlite_constraint,
  sqlite_error,
  sqlite_interrupt,
  sqlite_mismatch,
  sqlite_misuse,
  sqlite_range,
  sqlite_readonly,
  sqlite_toobig,

  // The client makes these itself.
  claimed,  // The transaction has moved to a new stream, to which the request must go again.
  cluster_replaced,  // The request was not sent, because its cluster has been replaced.
  not_lockstep,      // Something else than a node has refused the request.
  tls_refused,       // Every address has refused the TLS handshake.
};

class ErrorCode {
 public:
  ErrorCode() = default;
  // Precondition: `code` is not Code::other, which has no text of its own.
  ErrorCode(Code code);  // NOLINT(google-explicit-constructor)
  // An empty text gives Code::none.
  static ErrorCode parse(std::string_view text);

  bool operator==(Code code) const { return code_ == code; }
  [[nodiscard]] bool is_one_of(std::initializer_list<Code> codes) const;
  // It is one of SQLite's result codes, listed or not.
  [[nodiscard]] bool is_sqlite() const { return text_.starts_with("SQLITE_"); }
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  Code code_ = Code::none;
  std::string text_;
};

}  // namespace lockstep::client
