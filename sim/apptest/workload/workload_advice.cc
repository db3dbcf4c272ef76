#include "sim/apptest/workload/workload_advice.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <variant>
#include <vector>

#include "api/json/json_request.h"
#include "base/hash.h"
#include "sim/check/history/printable.h"
#include "sim/machine/trace_event.h"
#include "wire/command.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kAdviceValueBytes = 20;
constexpr std::size_t kAdviceSubjectBytes = 120;

struct ValueBytes {
  std::string operator()(wire::Null /*null*/) const { return "NULL"; }
  std::string operator()(std::int64_t number) const { return std::to_string(number); }
  std::string operator()(double number) const { return fmt::format("{:a}", number); }
  std::string operator()(std::string_view text) const { return fmt::format("'{}", text); }
  std::string operator()(wire::BlobBytes blob) const { return fmt::format("x{}", blob.bytes); }
};

// Equal for commands with the same statements and values.
std::uint64_t command_fingerprint(const std::string& bytes) {
  RunningHash hash;
  const auto command = wire::decode_command(bytes);
  if (!command) return 0;
  for (const wire::Statement& statement : command->statements) {
    hash.add(statement.sql);
    for (const wire::Parameter& parameter : statement.parameters)
      hash.add(std::visit(ValueBytes{}, parameter.value));
  }
  return hash.value();
}

// The log does not tell transactions with the same statements and values apart.
struct AlikeTransactions {
  std::size_t sent = 0;
  const SentTransaction* newest = nullptr;
  const SentTransaction* repeated = nullptr;  // The newest with `repeats_unknown`.
  std::vector<std::uint64_t> applied_at = {};
};

bool took_effect(const sql::CommandResult& result) {
  return result.first_done == LogIndex{} && result.error.empty() &&
         std::ranges::none_of(result.statements, &sql::failed);
}

std::string subject_of(const SentTransaction& sent) {
  const std::string values = sent.values();
  return abbreviate(fmt::format("{} (line {}){}{}", sent.transaction->name, sent.transaction->line,
                                values.empty() ? "" : " with ", values),
                    kAdviceSubjectBytes);
}

std::optional<std::string> advice_on_retry(const AlikeTransactions& alike) {
  if (alike.repeated == nullptr || alike.applied_at.size() < 2) return std::nullopt;
  const bool is_certain = alike.applied_at.size() > alike.sent;
  const bool has_key = alike.repeated->transaction->retry == Retry::with_key;
  if (has_key && !is_certain) return std::nullopt;
  if (has_key)
    return fmt::format(
        "The transaction {} was applied twice in spite of its key. Please report this as a bug.",
        subject_of(*alike.repeated));
  const std::string where = alike.sent == 1 ? fmt::format(", at indexes {} and {}",
                                                          alike.applied_at[0], alike.applied_at[1])
                                            : "";
  return fmt::format(
      "The transaction {} {} applied twice{}, because its client retried after an attempt without "
      "a result. Use retry=with-key, and send an Idempotency-Key in your application.",
      subject_of(*alike.repeated), is_certain ? "was" : "may have been", where);
}

}  // namespace

std::string SentTransaction::body() const {
  Rng rng(seed);
  return transaction_body(*transaction, rng, serial);
}

std::string SentTransaction::values() const {
  Rng rng(seed);
  const auto drawn = draw_parameters(*transaction, rng, serial);
  std::vector<std::string> words;
  for (const UserParameter& parameter : transaction->parameters)
    words.push_back(parameter.name + "=" + abbreviate(drawn.at(parameter.name), kAdviceValueBytes));
  return fmt::format("{}", fmt::join(words, " "));
}

std::string workload_advice(const std::deque<SentTransaction>& sent, const EntryAt& log,
                            const WriteOracle& writes, LogIndex index) {
  std::map<std::uint64_t, AlikeTransactions> by_fingerprint;
  for (const SentTransaction& each : sent) {
    const std::string command = api::parse_statements(each.body(), {}).value_or("");
    AlikeTransactions& alike = by_fingerprint[command_fingerprint(command)];
    ++alike.sent;
    alike.newest = &each;
    if (each.repeats_unknown) alike.repeated = &each;
  }
  std::vector<const AlikeTransactions*> applied;
  for (LogIndex at{1}; at <= index; at = at.next()) {
    for (const ExecutedWrite& write : writes.writes(at, log(at)->term)) {
      const auto alike = by_fingerprint.find(command_fingerprint(write.command));
      if (alike == by_fingerprint.end() || !took_effect(write.result)) continue;
      alike->second.applied_at.push_back(at.value);
      applied.push_back(&alike->second);
    }
  }
  for (const AlikeTransactions* alike : applied | std::views::reverse)
    if (const auto advice = advice_on_retry(*alike)) return check::printable(*advice);
  if (applied.empty()) return "No transaction has committed yet, so the setup violates it.";
  return check::printable(fmt::format(
      "The last transaction that committed was {}. No retry was applied twice, so these "
      "transactions can violate the invariant without any fault. Add a constraint, or a condition "
      "to a WHERE clause.",
      subject_of(*applied.back()->newest)));
}

}  // namespace lockstep::sim
