#include "sim/clients/hrana/call.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <variant>

#include "base/hash.h"

namespace lockstep::sim::hrana {
namespace {

constexpr std::int64_t kTagsMax = 1'000'000;
constexpr std::size_t kLiteralBlobBytesMax = 64;

bool is_tag(std::int64_t number) {
  return number >= kFirstTag && number < kFirstTag + kTagsMax;
}

struct LiteralWriter {
  std::string operator()(wire::Null) const { return "NULL"; }
  std::string operator()(std::int64_t value) const { return std::to_string(value); }
  // Boost.JSON may get the last digits wrong.
  std::string operator()(double value) const { return fmt::format("{:#.13g}", value); }
  std::string operator()(const std::string& value) const {
    if (value == kInvalidText) return "CAST(" + (*this)(sql::Bytes{value}) + " AS TEXT)";
    std::string text = "'";
    for (const char c : value) text.append(c == '\'' ? 2 : 1, c);
    return text + "'";
  }
  std::string operator()(const sql::Bytes& blob) const {
    if (blob.value.size() > kLiteralBlobBytesMax)
      return fmt::format("blob({}, {:x})", blob.value.size(), hash64(blob.value));
    std::string text = "x'";
    for (const char c : blob.value) text += fmt::format("{:02x}", static_cast<unsigned char>(c));
    return text + "'";
  }
};

}  // namespace

std::string literal_of(const sql::Cell& value) {
  return std::visit(LiteralWriter{}, value);
}

std::int64_t Statement::tag() const {
  for (const Argument& each : arguments) {
    const auto* const number = std::get_if<std::int64_t>(&each.value);
    if (number != nullptr && is_tag(*number)) return *number;
  }
  const std::size_t at = sql.find("7000");
  const std::int64_t number = at == std::string::npos ? 0 : std::strtoll(&sql[at], nullptr, 10);
  return is_tag(number) ? number : 0;
}

bool Statement::uses_clock_or_random() const {
  return sql.contains("random") || sql.contains("'now'");
}

std::string Statement::text() const {
  std::string text = fmt::format("'{:.200}'", sql);
  for (const Argument& each : arguments)
    text += fmt::format("{} {}{}{:.40}", &each == arguments.data() ? " with" : ",", each.name,
                        each.name.empty() ? "" : "=", literal_of(each.value));
  return text;
}

std::string Outcome::text() const {
  if (status == Status::skipped) return "no result";
  if (status == Status::error) return fmt::format("{}: {}", code, message);
  std::string text = fmt::format("columns [{}], rows", columns);
  for (const auto& row : rows) text += fmt::format(" ({})", fmt::join(row, ", "));
  return fmt::format("{}{}, {} affected, rowid {}", text, rows.empty() ? " none" : "", affected,
                     rowid.empty() ? "null" : rowid);
}

bool Condition::holds(const std::vector<Outcome>& steps, bool is_autocommit) const {
  const auto is_true = [&](const Condition& each) { return each.holds(steps, is_autocommit); };
  switch (kind) {
    case Kind::ok:
      return steps[step].is_ok();
    case Kind::error:
      return steps[step].has_failed();
    case Kind::negation:
      return !is_true(operands.front());
    case Kind::all:
      return std::ranges::all_of(operands, is_true);
    case Kind::any:
      return std::ranges::any_of(operands, is_true);
    case Kind::is_autocommit:
      return is_autocommit;
  }
  std::unreachable();
}

std::vector<Statement> Call::statements() const {
  std::vector<Statement> all;
  for (const Operation& operation : operations)
    for (const Step& step : operation.steps)
      if (operation.kind != Operation::Kind::describe) all.push_back(step.statement);
  return all;
}

const Outcome* Reply::first_error() const {
  for (const std::vector<Outcome>& outcomes : results)
    for (const Outcome& each : outcomes)
      if (each.has_failed()) return &each;
  return nullptr;
}

bool reports_loss(const Outcome* error) {
  return error != nullptr && error->message.starts_with("the stream was lost");
}

std::string wrongly_skipped_step(const Call& call, const Reply& reply) {
  for (std::size_t i = 0; i < reply.results.size(); ++i) {
    const Operation& batch = call.operations[i];
    const std::vector<Outcome>& outcomes = reply.results[i];
    for (std::size_t at = 0; batch.kind == Operation::Kind::batch && at < outcomes.size(); ++at) {
      const std::optional<Condition>& condition = batch.steps[at].condition;
      if (!condition || condition->kind != Condition::Kind::ok ||
          outcomes[at].status != Outcome::Status::skipped)
        continue;
      const Outcome& needed = outcomes[condition->step];
      if (reports_loss(&needed) && needed.code == "OUTCOME_UNKNOWN")
        return fmt::format("step {} of a batch, {}, is reported as skipped, but step {} gave {}",
                           at, batch.steps[at].statement.text(), condition->step, needed.text());
    }
  }
  return "";
}

}  // namespace lockstep::sim::hrana
