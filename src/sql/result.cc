#include "sql/result.h"

#include <bit>

namespace lockstep::sql {
namespace {

struct CellHash {
  RunningHash& hash;
  void operator()(wire::Null) const {}
  void operator()(std::int64_t v) const { hash.add(static_cast<std::uint64_t>(v)); }
  void operator()(double v) const { hash.add(std::bit_cast<std::uint64_t>(v)); }
  void operator()(const std::string& v) const { hash.add(std::string_view(v)); }
  void operator()(const Bytes& v) const { hash.add(std::string_view(v.value)); }
};

void add_columns(RunningHash& hash, const Columns& columns) {
  for (const auto text : {&Column::name, &Column::type, &Column::table}) {
    hash.add(std::uint64_t{columns.size()});
    for (const Column& column : columns) hash.add(std::string_view(column.*text));
  }
}

void add_cells(RunningHash& hash, const std::vector<Cell>& cells) {
  for (const Cell& cell : cells) {
    hash.add(std::uint64_t{cell.index()});
    std::visit(CellHash{hash}, cell);
  }
}

struct OutcomeHash {
  RunningHash& hash;
  void operator()(std::monostate) const {}
  void operator()(const Counters& v) const {
    hash.add(static_cast<std::uint64_t>(v.last_insert_id));
    hash.add(static_cast<std::uint64_t>(v.rows_affected));
  }
  void operator()(const Rows& v) const {
    add_columns(hash, v.columns);
    hash.add(std::uint64_t{v.cells.size()});
    add_cells(hash, v.cells);
  }
  void operator()(const SqlError& v) const {
    hash.add(std::string_view(v.text));
    hash.add(std::uint64_t{v.rows_wanted});
  }
};

}  // namespace

std::uint64_t Columns::bytes() const {
  std::uint64_t all = 0;
  for (const Column& each : *this) all += each.name.size() + each.table.size() + each.type.size();
  return all;
}

std::uint64_t Columns::bytes_of_names() const {
  std::uint64_t all = 0;
  for (const Column& each : *this) all += each.name.size() + each.table.size();
  return all;
}

void add_to(RunningHash& hash, const CommandResult& result) {
  hash.add(std::string_view(result.error));
  hash.add(std::uint64_t{result.statements.size()});
  for (const auto& statement : result.statements) add_to(hash, statement);
}

void add_to(RunningHash& hash, const StatementResult& result) {
  hash.add(std::uint64_t{result.outcome.index()});
  std::visit(OutcomeHash{hash}, result.outcome);
}

void RowsHash::add(const Rows& part) {
  if (!std::exchange(has_columns_, true)) add_columns(hash_, part.columns);
  add_cells(hash_, part.cells);
}

constexpr std::string_view kLeftOpen = "transaction left open by the request: rolled back";

CommandResult left_open(const CommandResult& result) {
  for (const StatementResult& each : result.statements)
    if (const auto* error = std::get_if<SqlError>(&each.outcome))
      return whole_error(std::string(kLeftOpen) + " (" + error->text + ')');
  return whole_error(std::string(kLeftOpen));
}

void blame_statement(CommandResult& result) {
  const std::size_t begin = kLeftOpen.size() + 2;
  if (!result.error.starts_with(kLeftOpen) || result.error.size() <= begin) return;
  const std::string text = std::exchange(result.error, {});
  result.statements.push_back(error_result(text.substr(begin, text.size() - begin - 1), false));
}

}  // namespace lockstep::sql
