#include "sql/util/nesting.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/text/sql_tokens.h"

namespace lockstep::sql {
namespace {

// What a token means for the depth of the tree.
enum class Lexeme : std::uint8_t {
  operand,
  dot,
  operation,
  postfix,  // an operator that no operand follows
  between,
  collate,
  comma,  // also WHEN, THEN and ELSE
  open,
  close,
  begin_case,
  end_case,
  select,
  clause,  // ends the result columns
  distinct,
  as,
  semicolon,
  end_of_text,
};

Lexeme lexeme_of_word(std::string_view word) {
  using enum Lexeme;
  static constexpr auto kKeywords = std::to_array<std::pair<std::string_view, Lexeme>>(
      {{"and", operation},     {"or", operation},    {"not", operation},
       {"is", operation},      {"in", operation},    {"like", operation},
       {"glob", operation},    {"match", operation}, {"regexp", operation},
       {"escape", operation},  {"over", operation},  {"isnull", postfix},
       {"notnull", postfix},   {"between", between}, {"collate", collate},
       {"when", comma},        {"then", comma},      {"else", comma},
       {"case", begin_case},   {"end", end_case},    {"select", select},
       {"values", select},     {"from", clause},     {"where", clause},
       {"group", clause},      {"having", clause},   {"order", clause},
       {"distinct", distinct}, {"as", as},           {"materialized", as}});
  if (word.front() < 'A') return operand;
  const auto folded = [](char c) { return static_cast<char>(c | 0x20); };
  for (const auto& [keyword, lexeme] : kKeywords)
    if (keyword.size() == word.size() && std::ranges::equal(word, keyword, {}, folded))
      return lexeme;
  return operand;
}

Lexeme lexeme_of_sign(std::string_view sign) {
  switch (sign.front()) {
    case '(':
      return Lexeme::open;
    case ')':
      return Lexeme::close;
    case ',':
      return Lexeme::comma;
    case ';':
      return Lexeme::semicolon;
    case '.':
      return Lexeme::dot;
    default:
      return Lexeme::operation;
  }
}

// Replicas of all releases must refuse the same statements. So a number counts as it always has:
// the sign of its exponent is an operator, and a final dot leaves an operand due.
bool has_signed_exponent(std::string_view number) {
  return std::ranges::any_of(number, [](char c) { return c == '+' || c == '-'; });
}

Lexeme lexeme_of(SqlToken::Kind kind, std::string_view token) {
  switch (kind) {
    case SqlToken::Kind::end:
      return Lexeme::end_of_text;
    case SqlToken::Kind::word:
      return lexeme_of_word(token);
    case SqlToken::Kind::sign:
      return lexeme_of_sign(token);
    case SqlToken::Kind::number:
      return token.back() == '.' ? Lexeme::dot : Lexeme::operand;
    case SqlToken::Kind::illegal:
      return token.front() == '\0' ? Lexeme::end_of_text : Lexeme::operand;
    default:
      return Lexeme::operand;
  }
}

// The depth of one statement, fed token by token.
class DepthCounter {
 public:
  explicit DepthCounter(const NestingLimits& limits) : limits_(limits) {}

  // True if the rest of the statement cannot change the verdict.
  [[nodiscard]] bool is_decided() const {
    return scopes_.size() * limits_.operator_weight > limits_.depth_max;
  }

  void add(Lexeme lexeme) {
    const Lexeme before = std::exchange(last_, lexeme);
    Scope& scope = scopes_.back();
    switch (lexeme) {
      case Lexeme::between:
        ++scope.restarts;
        [[fallthrough]];
      case Lexeme::operation:
      case Lexeme::postfix:
        ++scope.operators;
        return;
      case Lexeme::collate:
        ++scope.restarts;
        ++scope.collates;
        return;
      case Lexeme::comma:
        return end_item(scope);
      case Lexeme::select:
      case Lexeme::clause:
        if (before == Lexeme::distinct) return;  // IS DISTINCT FROM is an operator.
        end_item(scope);
        scope.is_query = scope.is_query || lexeme == Lexeme::select;
        scope.part = lexeme == Lexeme::select ? 0 : 1;
        return;
      case Lexeme::open:
        ++parentheses_;
        if (before == Lexeme::as) ++definitions_;
        return scopes_.push_back({.is_definition = before == Lexeme::as});
      case Lexeme::close:
        if (parentheses_ == 0) return;
        while (scopes_.back().is_case) close();
        --parentheses_;
        return close();
      case Lexeme::begin_case:
        return scopes_.push_back({.is_case = true});
      case Lexeme::end_case:
        // Where an operand is due, END is the name of a column.
        if (scope.is_case && ends_operand(before)) close();
        return;
      default:
        return;
    }
  }

  // Ends the statement and makes ready for the next. Returns why it is too deep, if it is.
  std::optional<std::string> finish() {
    while (scopes_.size() > 1) close();
    const std::uint64_t depth =
        own_depth(scopes_.back()) + scopes_.back().subqueries + std::exchange(defined_, 0);
    const std::uint64_t definitions = std::exchange(definitions_, 0);
    scopes_.back() = {};
    parentheses_ = 0;
    last_ = Lexeme::semicolon;
    if (definitions > limits_.definitions_max)
      return fmt::format("it has {} common table expressions, and the limit is {}", definitions,
                         limits_.definitions_max);
    if (depth <= limits_.depth_max) return std::nullopt;
    return fmt::format(
        "its operators, COLLATE clauses and subqueries reach a depth of {}, and the limit is {}",
        depth, limits_.depth_max);
  }

 private:
  // The result columns of a query, or all its other clauses. The two add up, because a clause can
  // name a result column by its alias.
  struct Part {
    std::uint64_t item = 0;   // the deepest item of the list, without what it has in parentheses
    std::uint64_t inner = 0;  // the deepest expression in parentheses or CASE
  };
  // What a pair of parentheses, a CASE expression or the whole statement contains.
  struct Scope {
    bool is_case = false;
    bool is_definition = false;
    bool is_query = false;
    std::size_t part = 0;
    std::array<Part, 2> parts{};
    std::uint64_t subqueries = 0;  // the depth of the deepest
    std::uint64_t operators = 0;   // of the current item, like the next two
    std::uint64_t collates = 0;
    std::uint64_t restarts = 0;  // of SQLite's own count
  };

  static bool ends_operand(Lexeme lexeme) {
    return lexeme == Lexeme::operand || lexeme == Lexeme::close || lexeme == Lexeme::end_case ||
           lexeme == Lexeme::postfix;
  }

  void end_item(Scope& scope) const {
    // SQLite reports a longer run of operators itself.
    constexpr std::uint64_t kOperatorsInARun = 1'000;
    const std::uint64_t operators =
        std::min(scope.operators, kOperatorsInARun * (scope.restarts + 1));
    std::uint64_t& deepest = scope.parts[scope.part].item;
    deepest = std::max(
        deepest, operators * limits_.operator_weight + scope.collates * limits_.collate_weight);
    scope.operators = scope.collates = scope.restarts = 0;
  }

  std::uint64_t own_depth(Scope& scope) const {
    end_item(scope);
    std::uint64_t depth = limits_.operator_weight;
    for (const Part& part : scope.parts) depth += part.item + part.inner;
    return depth;
  }

  void close() {
    Scope closed = scopes_.back();
    scopes_.pop_back();
    Scope& outer = scopes_.back();
    const std::uint64_t own = own_depth(closed);
    if (closed.is_definition) {
      defined_ += own + closed.subqueries;
    } else if (closed.is_query) {
      outer.subqueries = std::max(outer.subqueries, own + closed.subqueries);
    } else {
      outer.subqueries = std::max(outer.subqueries, closed.subqueries);
      outer.parts[outer.part].inner = std::max(outer.parts[outer.part].inner, own);
    }
  }

  const NestingLimits& limits_;
  std::vector<Scope> scopes_ = std::vector<Scope>(1);
  std::size_t parentheses_ = 0;
  Lexeme last_ = Lexeme::semicolon;
  std::uint64_t definitions_ = 0;
  // The depths of all definitions add up, because each can refer to any other.
  std::uint64_t defined_ = 0;
};

}  // namespace

std::optional<TooDeep> find_too_deep(std::string_view sql, const NestingLimits& limits) {
  // Each level takes at least one byte.
  if (sql.size() < limits.depth_max / limits.operator_weight) return std::nullopt;
  SqlTokens tokens(sql);
  DepthCounter counter(limits);
  for (std::size_t begin = 0;;) {
    const std::string_view token = tokens.next();
    const Lexeme lexeme =
        counter.is_decided() ? Lexeme::end_of_text : lexeme_of(tokens.kind(), token);
    if (lexeme == Lexeme::operand && tokens.kind() == SqlToken::Kind::number &&
        has_signed_exponent(token))
      counter.add(Lexeme::operation);
    if (lexeme != Lexeme::semicolon && lexeme != Lexeme::end_of_text) {
      counter.add(lexeme);
      continue;
    }
    if (auto reason = counter.finish())
      return TooDeep{.offset = begin, .reason = std::move(*reason)};
    if (lexeme == Lexeme::end_of_text) return std::nullopt;
    begin = tokens.end();
  }
}

}  // namespace lockstep::sql
