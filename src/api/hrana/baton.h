// The content of a baton, which a client presents to continue its stream. Pure; any thread.
//
// The text is 't' in a transaction and 'a' outside, which nodes of release 0.2.0 look at, followed
// by these fields (base/codec.h) in URL-safe base64 without padding:
//
//   u8        format, 1
//   u64, u64  nonce
//   u8        Loss
//   boolean   has an owner; if so: string node, u64 stream, boolean has_objects
//   u8        foreign_keys: 0 not set, 1 off, 2 on
//   i64 x 3   last_insert_rowid(), changes(), total_changes()
//   u8        number of PRAGMAs; for each, in order of name: string name, string value
//   u64       checksum of the first character, the fields above and the user's name
//
// The checksum is no signature. A client can make up a baton, so it may hold only what the client
// could also set with SQL. The nonce is what protects a stream on its owner.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "sql/stream.h"

namespace lockstep::api::hrana {

struct Nonce {
  std::uint64_t high = 0;
  std::uint64_t low = 0;

  friend auto operator<=>(const Nonce&, const Nonce&) = default;
};

// What the client was told about a transaction that is lost, and that it has not ended yet.
enum class Loss : std::uint8_t { none, aborted, unknown };

struct Baton {
  struct Owner {
    NodeId node;
    sql::StreamId stream = 0;
    bool has_objects = false;  // The stream has TEMP objects or stored SQL.
  };

  Nonce nonce = {};
  bool in_transaction = false;
  Loss loss = Loss::none;  // Only in a transaction.
  // Without an owner the baton is portable: it holds the whole stream, and any node continues it.
  // A transaction that is not lost always has an owner.
  std::optional<Owner> owner = {};
  sql::StreamState state = {};  // `has_connection` is not encoded.
};

std::string encode_baton(const Baton& baton, std::string_view user);
// Returns nullopt unless `text` is the encoding of a valid baton for this user.
std::optional<Baton> decode_baton(std::string_view text, std::string_view user);

// This also works for a baton of release 0.2.0, and for one of any user.
[[nodiscard]] bool was_issued_in_transaction(std::string_view text);

}  // namespace lockstep::api::hrana
