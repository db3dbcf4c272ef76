#include "node/stream/step_codec.h"

#include <algorithm>
#include <concepts>
#include <map>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "sql/answer_codec.h"

namespace lockstep::node {
namespace {

// Each struct lists its members once, in a function `members` that serves both directions. The
// writer passes it a const value.
template <class Value, class Type>
concept Is = std::same_as<std::remove_const_t<Value>, Type>;

void members(auto& io, Is<wire::Stamp> auto& m) {
  io(m.now.unix_ms, m.seed.low, m.seed.high, m.foreign_keys);
}
void members(auto& io, Is<LogIndex> auto& m) {
  io(m.value);
}
void members(auto& io, Is<sql::GeneratedKey> auto& m) {
  io(m.table, m.rowid);
}
void members(auto& io, Is<sql::Counters> auto& m) {
  io(m.last_insert_id, m.rows_affected);
}
void members(auto& io, Is<sql::Column> auto& m) {
  io(m.name, m.type, m.table, m.declared);
}
void members(auto& io, Is<sql::ColumnOrigin> auto& m) {
  io(m.database, m.column);
}
void members(auto& io, Is<sql::StatementDescription> auto& m) {
  io(m.parameters, m.columns, m.is_explain, m.is_read_only);
}
void members(auto& io, Is<sql::StreamState> auto& m) {
  io(m.foreign_keys, m.pragmas, m.counters, m.total_changes, m.has_connection);
}
void members(auto& io, Is<sql::RecordedStatement> auto& m) {
  io(m.command, m.stamp, m.digest, m.keys, m.is_read);
}
void members(auto& io, Is<sql::TransactionRecord> auto& m) {
  io(m.start, m.begins, m.statements);
}
void members(auto& io, Is<IdempotencyKey> auto& m) {
  io(m.key, m.digest);
}
void members(auto& io, Is<StreamError> auto& m) {
  io.choice(m.kind, StreamError::Kind::claim_refused);
  io(m.text, m.sqlite_code, m.is_transient);
}
void members(auto& io, Is<Step> auto& m, auto& only_describes) {
  io(m.owner, m.stream, m.number, m.continues, m.seen, m.record, m.is_recorded, m.may_record,
     m.age_ms, m.reserved_in, m.holds_writer, m.is_relayed, m.user, m.client, m.state, m.commands,
     only_describes, m.is_read_only, m.expects_transaction, m.key, m.response, m.fenced);
}
void members(auto& io, Is<StepReply> auto& m) {
  io.choice(m.status, StepReply::Status::undecided);
  io(m.error, m.response, m.has_lost_connection, m.results, m.state, m.in_transaction, m.is_open,
     m.is_recorded, m.holds_writer, m.keys_are_reserved, m.seen);
  io.size_to(m.details, m.results.statements.size());
  for (auto& details : m.details) {
    io(details.counters, details.description);
    if (m.is_recorded) io(details.stamp, details.digest, details.keys);
  }
}

// Numbers are varints, because receipts stay in the log.
class StepWriter {
 public:
  void operator()(const auto&... values) { (put(values), ...); }
  void choice(auto value, auto /*last*/) { out_.u8(static_cast<std::uint8_t>(value)); }
  void size_to(const auto& /*values*/, std::size_t /*size*/) {}
  std::string take() { return out_.take(); }

 private:
  template <class Value>
  void put(const Value& value) {
    if constexpr (std::is_integral_v<Value>) {
      auto rest = static_cast<std::uint64_t>(value);
      for (; rest >= 0x80; rest >>= 7U) out_.u8(static_cast<std::uint8_t>(rest | 0x80U));
      out_.u8(static_cast<std::uint8_t>(rest));
    } else {
      members(*this, value);
    }
  }
  void put_bytes(std::string_view bytes) {
    put(bytes.size());
    out_.bytes(bytes);
  }
  void put(const std::string& text) { put_bytes(text); }
  void put(const Blob& blob) { put_bytes(blob.view()); }
  template <class Value>
  void put(const std::optional<Value>& value) {
    put(value.has_value());
    if (value) put(*value);
  }
  template <class Value>
  void put(const std::vector<Value>& values) {
    put(values.size());
    for (const Value& value : values) put(value);
  }
  void put(const std::map<std::string, std::string>& texts) {
    put(texts.size());
    for (const auto& [name, text] : texts) (*this)(name, text);
  }
  void put(const sql::Columns& columns) {
    put(columns.size());
    for (const sql::Column& column : columns) put(column);
  }
  // sql::encode_answer() leaves out error codes and declared types.
  void put(const sql::CommandResult& results) {
    put(sql::encode_answer(results));
    for (const sql::StatementResult& result : results.statements) {
      if (const auto* error = std::get_if<sql::SqlError>(&result.outcome)) put(error->code);
      if (const auto* rows = std::get_if<sql::Rows>(&result.outcome))
        for (const sql::Column& column : rows->columns) put(column.declared);
    }
  }

  Encoder out_;
};

class StepReader {
 public:
  explicit StepReader(std::string_view bytes) : in_(bytes) {}
  void operator()(auto&... values) { (get(values), ...); }
  template <class Enum>
  void choice(Enum& value, Enum last) {
    value = static_cast<Enum>(in_.u8());
    is_valid_ = is_valid_ && value <= last;
  }
  void size_to(auto& values, std::size_t size) { values.resize(size); }
  [[nodiscard]] bool at_end() const { return in_.at_end(); }
  [[nodiscard]] bool is_complete() const { return is_valid_ && in_.complete(); }

 private:
  template <class Value>
  void get(Value& value) {
    if constexpr (std::is_integral_v<Value>) {
      value = static_cast<Value>(number());
    } else {
      members(*this, value);
    }
  }
  std::uint64_t number() {
    std::uint64_t value = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
      const std::uint64_t byte = in_.u8();
      value |= (byte & 0x7fU) << shift;
      if (byte < 0x80) return value;
    }
    is_valid_ = false;
    return 0;
  }
  void get(std::string& text) { text = in_.bytes(number()); }
  // Every Blob here is a command with one statement.
  void get(Blob& blob) {
    blob = Blob(std::string(in_.bytes(number())));
    const auto command = wire::decode_command(blob.view());
    is_valid_ = is_valid_ && command && command->kind == wire::CommandKind::request &&
                command->statements.size() == 1 && command->key.empty() && !command->transaction;
  }
  template <class Value>
  void get(std::optional<Value>& value) {
    if (number() != 0) get(value.emplace());
  }
  template <class Value>
  void get(std::vector<Value>& values) {
    for (std::uint64_t left = number(); left > 0 && in_.ok() && is_valid_; --left)
      get(values.emplace_back());
  }
  void get(std::map<std::string, std::string>& texts) {
    for (std::uint64_t left = number(); left > 0 && in_.ok(); --left) {
      std::string name;
      get(name);
      get(texts[name]);
    }
  }
  void get(sql::Columns& columns) {
    std::vector<sql::Column> all;
    get(all);
    columns = sql::Columns(std::move(all));
  }
  void get(sql::CommandResult& results) {
    auto decoded = sql::decode_answer(in_.bytes(number()));
    is_valid_ = is_valid_ && decoded;
    if (decoded) results = std::move(*decoded);
    for (sql::StatementResult& result : results.statements) {
      if (auto* error = std::get_if<sql::SqlError>(&result.outcome)) get(error->code);
      auto* const rows = std::get_if<sql::Rows>(&result.outcome);
      if (rows == nullptr) continue;
      std::vector<sql::Column> all(rows->columns.begin(), rows->columns.end());
      for (sql::Column& column : all) get(column.declared);
      rows->columns = sql::Columns(std::move(all));
    }
  }

  Decoder in_;
  bool is_valid_ = true;
};

// A step describes at most one statement. Returns null if it has described none.
auto* description_in(Is<StepReply> auto& reply) {
  auto* const first = reply.details.empty() ? nullptr : &reply.details.front();
  return first != nullptr && first->description ? &*first->description : nullptr;
}

// Returns nullopt if the members fit no kind.
std::optional<Step::Kind> kind_on_wire(const Step& step, bool only_describes) {
  if (step.response && !step.key) return std::nullopt;
  if (!step.commands.empty()) return only_describes ? Step::Kind::describe : Step::Kind::statements;
  if (only_describes) return std::nullopt;
  if (step.key) return step.response ? Step::Kind::end_request : Step::Kind::lookup;
  if (step.continues == 0) return std::nullopt;
  return Step::Kind::handover;
}

}  // namespace

std::string encode_step(const Step& step) {
  StepWriter writer;
  const bool only_describes = step.kind == Step::Kind::describe;
  members(writer, step, only_describes);
  if (step.ends_request) writer(step.ends_request);
  return writer.take();
}

std::string encode_step_reply(const StepReply& reply) {
  StepWriter writer;
  writer(reply);
  const sql::StatementDescription* const description = description_in(reply);
  if (description != nullptr && !description->origins.empty()) writer(description->origins);
  return writer.take();
}

Result<Step> decode_step(std::string_view bytes) {
  Step step;
  StepReader reader(bytes);
  bool only_describes = false;
  members(reader, step, only_describes);
  const bool has_ending = !reader.at_end();
  if (has_ending) reader(step.ends_request);
  const std::optional<Step::Kind> kind = kind_on_wire(step, only_describes);
  const bool has_valid_ending =
      !has_ending || (step.ends_request && step.key && kind == Step::Kind::statements);
  const bool has_valid_key =
      !step.key || (!step.key->key.empty() && step.key->key.size() <= wire::kKeyBytesMax);
  if (!reader.is_complete() || !has_valid_key || !has_valid_ending || !kind)
    return fail(Errc::corrupt, "malformed step");
  step.kind = *kind;
  return step;
}

Result<StepReply> decode_step_reply(std::string_view bytes) {
  StepReply reply;
  StepReader reader(bytes);
  reader(reply);
  bool has_valid_origins = true;
  if (auto* const description = description_in(reply); description != nullptr && !reader.at_end()) {
    reader(description->origins);
    has_valid_origins =
        !description->origins.empty() && description->origins.size() == description->columns.size();
  }
  if (!reader.is_complete() || !has_valid_origins)
    return fail(Errc::corrupt, "malformed reply to a step");
  return reply;
}

}  // namespace lockstep::node
