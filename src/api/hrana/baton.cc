#include "api/hrana/baton.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "api/text/lenient_base64.h"
#include "base/base64.h"
#include "base/bugs.h"
#include "base/codec.h"
#include "base/hash.h"
#include "sql/sandbox/pragma_policy.h"

namespace lockstep::api::hrana {
namespace {

constexpr char kInTransactionMark = 't';
constexpr char kAutocommitMark = 'a';
constexpr std::uint8_t kBatonFormat = 1;
// A PRAGMA statement that changes a setting is limited to this length too.
constexpr std::size_t kPragmaValueBytesMax = 1'024;
// Every session PRAGMA fits with its longest value.
constexpr std::size_t kBatonBytesMax = 32U << 10U;
// Leaves room to go on counting without an overflow.
constexpr std::int64_t kChangesMax = std::int64_t{1} << 62U;

bool is_session_pragma(std::string_view name, std::string_view value) {
  const sql::PragmaRule rule = sql::rule_of_pragma(name, true);
  return (rule == sql::PragmaRule::for_request || rule == sql::PragmaRule::for_write_request ||
          rule == sql::PragmaRule::for_stream) &&
         name != "foreign_keys" && value.size() <= kPragmaValueBytesMax && !value.contains('\0');
}

bool is_change_count(std::int64_t count) {
  return count >= 0 && count <= kChangesMax;
}

void write_stream_state(Encoder& out, const sql::StreamState& state) {
  out.u8(!state.foreign_keys ? 0 : *state.foreign_keys ? 2 : 1);
  out.i64(state.counters.last_insert_id);
  out.i64(std::clamp<std::int64_t>(state.counters.rows_affected, 0, kChangesMax));
  out.i64(std::clamp<std::int64_t>(state.total_changes, 0, kChangesMax));
  out.u8(static_cast<std::uint8_t>(state.pragmas.size()));
  for (const auto& [name, value] : state.pragmas) {
    out.string(name);
    out.string(value);
  }
}

bool read_stream_state(Decoder& in, sql::StreamState& state) {
  if (const std::uint8_t foreign_keys = in.u8(); foreign_keys != 0)
    state.foreign_keys = foreign_keys == 2;
  state.counters.last_insert_id = in.i64();
  state.counters.rows_affected = in.i64();
  state.total_changes = in.i64();
  for (unsigned left = in.u8(); left > 0; --left) {
    const std::string_view name = in.string();
    const std::string_view value = in.string();
    if (!is_session_pragma(name, value)) return false;
    state.pragmas.emplace(name, value);
  }
  return is_change_count(state.counters.rows_affected) && is_change_count(state.total_changes);
}

std::string_view mark_of(const Baton& baton) {
  return {baton.in_transaction ? &kInTransactionMark : &kAutocommitMark, 1};
}

std::string fields_of(const Baton& baton, std::string_view user) {
  constexpr std::size_t kUsualBatonBytes = 96;
  if (!baton.owner && LOCKSTEP_BUG(portable_baton_fits_any_user)) user = {};
  Encoder out;
  out.reserve(kUsualBatonBytes);
  out.u8(kBatonFormat);
  out.u64(baton.nonce.high);
  out.u64(baton.nonce.low);
  out.u8(std::to_underlying(baton.loss));
  out.boolean(baton.owner.has_value());
  if (baton.owner) {
    out.string(baton.owner->node.value);
    out.u64(baton.owner->stream);
    out.boolean(baton.owner->has_objects);
  }
  write_stream_state(out, baton.state);
  out.u64(hash64(out.view(), hash64(user, hash64(mark_of(baton)))));
  return out.take();
}

}  // namespace

std::string encode_baton(const Baton& baton, std::string_view user) {
  std::string text(mark_of(baton));
  append_base64(text, fields_of(baton, user));
  for (char& c : text) c = c == '+' ? '-' : c == '/' ? '_' : c;
  text.resize(text.find_last_not_of('=') + 1);
  return text;
}

std::optional<Baton> decode_baton(std::string_view text, std::string_view user) {
  if (text.empty() || text.size() > kBatonBytesMax) return std::nullopt;
  if (text.contains('+') || text.contains('/') || text.contains('=')) return std::nullopt;
  const std::optional<std::string> bytes = from_lenient_base64(text.substr(1));
  if (!bytes) return std::nullopt;
  Decoder in(*bytes);
  if (in.u8() != kBatonFormat) return std::nullopt;
  Baton baton{.in_transaction = was_issued_in_transaction(text)};
  baton.nonce.high = in.u64();
  baton.nonce.low = in.u64();
  baton.loss = static_cast<Loss>(in.u8());
  if (in.boolean()) {
    Baton::Owner owner{.node = NodeId{std::string(in.string())}};
    owner.stream = in.u64();
    owner.has_objects = in.boolean();
    baton.owner = std::move(owner);
  }
  if (!read_stream_state(in, baton.state) || baton.loss > Loss::unknown) return std::nullopt;
  const bool is_lost = baton.loss != Loss::none;
  if (baton.in_transaction ? !is_lost && !baton.owner : is_lost) return std::nullopt;
  // Encoding it again checks the checksum, the length, and that each field has its only form.
  if (!text.starts_with(mark_of(baton)) || fields_of(baton, user) != *bytes) return std::nullopt;
  return baton;
}

bool was_issued_in_transaction(std::string_view text) {
  return text.starts_with(kInTransactionMark);
}

}  // namespace lockstep::api::hrana
