#include "sql/answer_codec.h"

#include <utility>

#include "base/codec.h"
#include "sql/load_errors.h"

namespace lockstep::sql {
namespace {

constexpr std::uint8_t kVersion = 1;
enum class What : std::uint8_t { nothing = 0, counters = 1, rows = 2, error = 3 };
enum class Tag : std::uint8_t { null = 0, integer = 1, real = 2, text = 3, blob = 4 };

struct CellWriter {
  Encoder& out;
  void tag(Tag t) const { out.u8(static_cast<std::uint8_t>(t)); }
  void operator()(wire::Null) const { tag(Tag::null); }
  void operator()(std::int64_t v) const {
    tag(Tag::integer);
    out.i64(v);
  }
  void operator()(double v) const {
    tag(Tag::real);
    out.f64(v);
  }
  void operator()(const std::string& v) const {
    tag(Tag::text);
    out.string(v);
  }
  void operator()(const Bytes& v) const {
    tag(Tag::blob);
    out.string(v.value);
  }
};

struct OutcomeWriter {
  Encoder& out;
  void what(What w) const { out.u8(static_cast<std::uint8_t>(w)); }
  void operator()(std::monostate) const { what(What::nothing); }
  void operator()(const Counters& counters) const {
    what(What::counters);
    out.i64(counters.last_insert_id);
    out.i64(counters.rows_affected);
  }
  void operator()(const Rows& rows) const {
    what(What::rows);
    out.u32(static_cast<std::uint32_t>(rows.columns.size()));
    for (const Column& column : rows.columns) {
      out.string(column.name);
      out.string(column.type);
      out.string(column.table);
    }
    out.u32(static_cast<std::uint32_t>(rows.cells.size()));
    for (const Cell& cell : rows.cells) std::visit(CellWriter{out}, cell);
  }
  void operator()(const SqlError& error) const {
    what(What::error);
    out.string(error.text);
    out.boolean(error.rows_wanted);
  }
};

// False: there is no such tag. What is missing shows in `in`.
bool read_cell(Decoder& in, Cell& cell) {
  switch (static_cast<Tag>(in.u8())) {
    case Tag::null:
      cell = wire::Null{};
      return true;
    case Tag::integer:
      cell = in.i64();
      return true;
    case Tag::real:
      cell = in.f64();
      return true;
    case Tag::text:
      cell = std::string(in.string());
      return true;
    case Tag::blob:
      cell = Bytes{std::string(in.string())};
      return true;
  }
  return false;
}

bool read_rows(Decoder& in, Rows& rows) {
  const std::size_t columns = in.u32();
  if (columns > in.remaining()) return false;
  std::vector<Column> all;
  while (all.size() < columns && in.ok()) {
    Column& column = all.emplace_back();
    column.name = in.string();
    column.type = in.string();
    column.table = in.string();
  }
  rows.columns = Columns(std::move(all));
  const std::size_t cells = in.u32();
  const bool even = columns == 0 ? cells == 0 : cells % columns == 0;
  if (!in.ok() || !even || cells > in.remaining()) return false;
  rows.cells.resize(cells);
  for (Cell& cell : rows.cells)
    if (!read_cell(in, cell) || !in.ok()) return false;
  return true;
}

bool read_statement(Decoder& in, StatementResult& statement) {
  switch (static_cast<What>(in.u8())) {
    case What::nothing:
      return in.ok();
    case What::counters: {
      const std::int64_t last_insert_id = in.i64();
      statement.outcome = Counters{.last_insert_id = last_insert_id, .rows_affected = in.i64()};
      return in.ok();
    }
    case What::rows:
      return read_rows(in, statement.outcome.emplace<Rows>());
    case What::error: {
      std::string text(in.string());
      statement.outcome = SqlError{.text = std::move(text), .rows_wanted = in.boolean()};
      return in.ok();
    }
  }
  return false;
}

}  // namespace

std::string encode_answer(const CommandResult& answer) {
  Encoder out;
  out.u8(kVersion);
  out.string(answer.error);
  out.u32(static_cast<std::uint32_t>(answer.statements.size()));
  for (const StatementResult& statement : answer.statements)
    std::visit(OutcomeWriter{out}, statement.outcome);
  return out.take();
}

std::string encode_errors(const CommandResult& answer) {
  CommandResult errors;
  errors.error = answer.error;
  errors.statements.resize(answer.statements.size());
  for (std::size_t i = 0; i < answer.statements.size(); ++i)
    if (failed(answer.statements[i])) errors.statements[i].outcome = answer.statements[i].outcome;
  return encode_answer(errors);
}

Result<CommandResult> decode_answer(std::string_view bytes) {
  Decoder in(bytes);
  const std::uint8_t version = in.u8();
  CommandResult answer = load_error(in.string());
  const std::size_t count = in.u32();
  if (!in.ok() || version != kVersion || count > in.remaining())
    return fail(Errc::corrupt, "answer: bad head");
  answer.statements.resize(count);
  for (StatementResult& statement : answer.statements)
    if (!read_statement(in, statement)) return fail(Errc::corrupt, "answer: bad statement");
  if (!in.complete()) return fail(Errc::corrupt, "answer: trailing bytes");
  return answer;
}

}  // namespace lockstep::sql
