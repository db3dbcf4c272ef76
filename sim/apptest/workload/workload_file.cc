#include "sim/apptest/workload/workload_file.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <charconv>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/text/json_string.h"
#include "sim/apptest/workload/sql_text.h"
#include "sim/apptest/workload/stray_directives.h"
#include "sim/check/history/printable.h"

namespace lockstep::sim {
namespace {

constexpr std::int64_t kWeightMax = 1'000'000;
constexpr std::int64_t kTextLengthMax = 100'000;
constexpr std::string_view kBlanks = " \t\r";

std::string_view trimmed(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

std::string_view take_word(std::string_view& text) {
  const std::string_view word = text.substr(0, text.find_first_of(kBlanks));
  text = trimmed(text.substr(word.size()));
  return word;
}

std::optional<std::int64_t> integer_in(std::string_view text) {
  std::int64_t value = 0;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (problem != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return value;
}

bool is_utf8_text(std::string_view text) {
  boost::system::error_code problem;
  boost::json::parse(json_string(text), problem);
  return !problem && !text.contains('\0');
}

// `text` is "MIN..MAX".
bool read_range(std::string_view text, UserParameter& parameter) {
  const std::size_t dots = text.find("..");
  if (dots == std::string_view::npos) return false;
  const auto min = integer_in(text.substr(0, dots));
  const auto max = integer_in(text.substr(dots + 2));
  if (!min || !max) return false;
  parameter.min = *min;
  parameter.max = *max;
  return *min <= *max;
}

bool read_choices(std::string_view text, UserParameter& parameter) {
  boost::system::error_code problem;
  const boost::json::value list = boost::json::parse(fmt::format("[{}]", text), problem);
  if (problem) return false;
  for (const boost::json::value& each : list.as_array()) {
    if (each.is_structured()) return false;
    parameter.choices.push_back(boost::json::serialize(each));
  }
  return !parameter.choices.empty();
}

Result<UserParameter> parse_parameter(std::string_view text, std::size_t line) {
  using Kind = UserParameter::Kind;
  std::string_view name = take_word(text);
  if (name.starts_with(':')) name.remove_prefix(1);
  UserParameter parameter{.name = std::string(name)};
  const std::string_view kind = take_word(text);
  if (kind == "int") {
    if (!read_range(text, parameter))
      return error_at(line, "int needs an ascending range, such as \"int 1..100\"");
  } else if (kind == "text") {
    parameter.kind = Kind::text;
    if (!read_range(text, parameter) || parameter.min < 0 || parameter.max > kTextLengthMax)
      return error_at(line, fmt::format("text needs a range of lengths within 0..{}, such as "
                                        "\"text 1..20\"",
                                        kTextLengthMax));
  } else if (kind == "choice") {
    parameter.kind = Kind::choice;
    if (!read_choices(text, parameter))
      return error_at(line, R"(choice needs JSON values, such as: choice "new", "paid", 3, null)");
  } else if (kind == "unique" && text.empty()) {
    parameter.kind = Kind::unique;
  } else {
    return error_at(line,
                    "expected \"@param NAME\" and then \"int MIN..MAX\", \"text MIN..MAX\", "
                    "\"choice VALUE, ...\" or \"unique\"");
  }
  return parameter;
}

Result<UserTransaction> parse_transaction_head(std::string_view text, std::size_t line) {
  UserTransaction transaction{.name = std::string(take_word(text)), .line = line};
  if (transaction.name.empty() || transaction.name.contains('='))
    return error_at(line, "@transaction needs a name, such as \"@transaction transfer weight=3\"");
  while (!text.empty()) {
    const std::string_view option = take_word(text);
    if (option.starts_with("weight=")) {
      const auto weight = integer_in(option.substr(option.find('=') + 1));
      if (!weight || *weight < 1 || *weight > kWeightMax)
        return error_at(line,
                        fmt::format("{}: expected a weight from 1 to {}", option, kWeightMax));
      transaction.weight = static_cast<std::uint64_t>(*weight);
    } else if (option == "retry=blindly" || option == "retry=with-key") {
      transaction.retry = option == "retry=blindly" ? Retry::blindly : Retry::with_key;
    } else if (option != "retry=never") {
      return error_at(line, fmt::format("unknown option {}; expected weight=N, retry=never, "
                                        "retry=blindly or retry=with-key",
                                        option));
    }
  }
  return transaction;
}

Status check_statement(const UserStatement& statement, const std::vector<UserParameter>& declared) {
  for (const std::string& name : statement.parameters)
    if (std::ranges::count(declared, name, &UserParameter::name) == 0)
      return error_at(statement.line,
                      fmt::format("the parameter :{} is not declared; only a @transaction has "
                                  "parameters, each with a line \"-- @param NAME ...\"",
                                  name));
  const std::string keyword = first_keyword(statement.sql);
  if (keyword == "BEGIN" || keyword == "COMMIT" || keyword == "END")
    return error_at(statement.line,
                    fmt::format("remove {}: each section already runs as a transaction", keyword));
  return {};
}

Result<SqlInvariant> invariant_of(std::string name, const std::vector<UserStatement>& statements,
                                  std::size_t line) {
  if (statements.size() != 1)
    return error_at(line, fmt::format("an invariant is one query, but this one has {} statements",
                                      statements.size()));
  const UserStatement& query = statements.front();
  TRY(check_statement(query, {}));
  const std::string keyword = first_keyword(query.sql);
  if (keyword != "SELECT" && keyword != "WITH" && keyword != "VALUES" && keyword != "PRAGMA")
    return error_at(query.line, "an invariant must be a query that returns the offending rows");
  return SqlInvariant{.name = std::move(name), .sql = query.sql, .line = query.line};
}

class WorkloadParser {
 public:
  Status add_line(std::string_view line) {
    ++line_;
    if (!is_utf8_text(line))
      return error_at(line_, "this is not UTF-8 text; save the file as UTF-8");
    std::string_view text = trimmed(line);
    const bool is_comment = text.starts_with("--");
    if (is_comment) text = trimmed(text.substr(2));
    if (is_comment && text.starts_with('@')) {
      TRY(add_directive(text));
    } else {
      sql_ += line.substr(0, line.size() - (line.ends_with('\r') ? 1 : 0));
    }
    sql_ += '\n';
    return {};
  }

  Result<WorkloadFile> finish() {
    TRY(end_section());
    return std::move(file_);
  }

 private:
  enum class Section : std::uint8_t { none, setup, transaction, invariant };

  Status add_directive(std::string_view text) {
    const std::string_view directive = take_word(text);
    if (directive == "@param") return add_parameter(text);
    TRY(end_section());
    section_line_ = line_;
    if (directive == "@setup") {
      section_ = Section::setup;
      if (!text.empty() && text != "foreign_keys=on")
        return error_at(line_, fmt::format("unknown option {}; expected foreign_keys=on", text));
      file_.foreign_keys = file_.foreign_keys || !text.empty();
    } else if (directive == "@transaction") {
      section_ = Section::transaction;
      TRY_ASSIGN(UserTransaction transaction, parse_transaction_head(text, line_));
      transaction.step_name = unused_step_name(transaction.name);
      file_.transactions.push_back(std::move(transaction));
    } else if (directive == "@invariant") {
      section_ = Section::invariant;
      invariant_name_ = text.empty() ? fmt::format("line {}", line_) : std::string(text);
    } else {
      return error_at(line_, fmt::format("unknown directive {}; expected @setup, @transaction, "
                                         "@param or @invariant",
                                         directive));
    }
    return {};
  }

  std::string unused_step_name(std::string_view name) {
    std::string step_name = check::printable(name);
    std::ranges::replace(step_name, '#', '_');
    while (!step_names_.insert(step_name).second) step_name += fmt::format("@{}", line_);
    return step_name;
  }

  Status add_parameter(std::string_view text) {
    if (section_ != Section::transaction) return error_at(line_, "@param must follow @transaction");
    TRY_ASSIGN(UserParameter parameter, parse_parameter(text, line_));
    auto& parameters = file_.transactions.back().parameters;
    if (std::ranges::count(parameters, parameter.name, &UserParameter::name) > 0)
      return error_at(line_, fmt::format("the parameter :{} is declared twice", parameter.name));
    parameters.push_back(std::move(parameter));
    return {};
  }

  Status end_section() {
    const std::string sql = std::exchange(sql_, {});
    TRY(check_stray_directives(sql, section_line_, file_.warnings));
    TRY_ASSIGN(std::vector<UserStatement> statements, split_statements(sql, section_line_));
    if (section_ == Section::invariant) {
      TRY_ASSIGN(file_.invariants.emplace_back(),
                 invariant_of(invariant_name_, statements, section_line_));
    } else if (section_ == Section::transaction) {
      UserTransaction& transaction = file_.transactions.back();
      if (statements.empty()) return error_at(section_line_, "this transaction has no statements");
      for (const UserStatement& each : statements)
        TRY(check_statement(each, transaction.parameters));
      transaction.statements = std::move(statements);
    } else if (section_ == Section::setup) {
      for (const UserStatement& each : statements) TRY(check_statement(each, {}));
      file_.setup.insert(file_.setup.end(), statements.begin(), statements.end());
    } else if (!statements.empty()) {
      return error_at(statements.front().line,
                      "this statement is in no section; put \"-- @setup\", \"-- @transaction "
                      "NAME\" or \"-- @invariant NAME\" before it");
    }
    return {};
  }

  WorkloadFile file_;
  Section section_ = Section::none;
  std::size_t line_ = 0;
  std::size_t section_line_ = 1;
  std::string invariant_name_;
  std::set<std::string> step_names_;
  std::string sql_;  // Of the section so far, with an empty line for each directive.
};

std::string draw_json(const UserParameter& parameter, Rng& rng, std::uint64_t serial) {
  using Kind = UserParameter::Kind;
  if (parameter.kind == Kind::unique) return std::to_string(serial);
  if (parameter.kind == Kind::choice) return parameter.choices[rng.below(parameter.choices.size())];
  const auto min = static_cast<std::uint64_t>(parameter.min);
  const std::uint64_t span = static_cast<std::uint64_t>(parameter.max) - min;
  const std::uint64_t value = min + (span == UINT64_MAX ? rng.next() : rng.below(span + 1));
  if (parameter.kind == Kind::integer) return std::to_string(static_cast<std::int64_t>(value));
  std::string text(value, ' ');
  for (char& c : text) c = static_cast<char>('a' + rng.below(26));
  return json_string(text);
}

}  // namespace

Result<WorkloadFile> parse_workload(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  WorkloadParser parser;
  const char line_end = text.contains('\n') ? '\n' : '\r';
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find(line_end));
    TRY(parser.add_line(line));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
  }
  return parser.finish();
}

Result<SqlInvariant> parse_invariant(std::string_view sql) {
  TRY_ASSIGN(const std::vector<UserStatement> statements, split_statements(sql, 1));
  TRY_ASSIGN(SqlInvariant invariant, invariant_of(std::string(sql), statements, 1));
  invariant.line = 0;
  return invariant;
}

std::string setup_body(const std::vector<UserStatement>& statements) {
  std::vector<std::string> texts;
  texts.reserve(statements.size());
  for (const UserStatement& statement : statements) texts.push_back(json_string(statement.sql));
  return fmt::format("[{}]", fmt::join(texts, ","));
}

std::map<std::string, std::string> draw_parameters(const UserTransaction& transaction, Rng& rng,
                                                   std::uint64_t serial) {
  std::map<std::string, std::string> values;
  for (const UserParameter& parameter : transaction.parameters)
    values[parameter.name] = draw_json(parameter, rng, serial);
  return values;
}

std::string transaction_body(const UserTransaction& transaction, Rng& rng, std::uint64_t serial) {
  const auto values = draw_parameters(transaction, rng, serial);
  std::vector<std::string> texts;
  for (const UserStatement& statement : transaction.statements) {
    std::vector<std::string> members;
    members.reserve(statement.parameters.size());
    for (const std::string& name : statement.parameters)
      members.push_back(json_string(name) + ":" + values.at(name));
    texts.push_back(members.empty() ? json_string(statement.sql)
                                    : fmt::format("[{},{{{}}}]", json_string(statement.sql),
                                                  fmt::join(members, ",")));
  }
  return fmt::format("[{}]", fmt::join(texts, ","));
}

}  // namespace lockstep::sim
