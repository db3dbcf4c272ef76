#include "api/admin/transactions.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "api/json/json_object.h"
#include "node/stream/streams.h"

namespace lockstep::api {
namespace {

// Statement texts are no metric labels: they are unbounded, and need the permission `query`.
constexpr std::size_t kRankedConflicts = 5;

std::uint64_t whole_milliseconds(Duration duration) {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<milliseconds>(duration).count());
}

auto counts_by_cause(const node::StreamsStatus::Suspensions& suspensions) {
  return std::to_array<std::pair<std::string_view, std::uint64_t>>(
      {{"other_write", suspensions.other_write},
       {"idle", suspensions.idle},
       {"silent_owner", suspensions.silent_owner}});
}

auto counts_by_outcome(const node::StreamsStatus::Ended& ended) {
  return std::to_array<std::pair<std::string_view, std::uint64_t>>(
      {{"committed", ended.committed},
       {"rolled_back", ended.rolled_back},
       {"conflict", ended.conflicts},
       {"timed_out", ended.timed_out},
       {"aborted", ended.aborted},
       {"unknown", ended.unknown}});
}

std::string holder_json(const node::StreamsStatus::Writer& writer, bool shows_details) {
  JsonObject holder;
  holder.number("stream", writer.stream)
      .number("age_ms", whole_milliseconds(writer.age))
      .number("idle_ms", whole_milliseconds(writer.idle))
      .boolean("repeatable", writer.is_repeatable);
  if (shows_details)
    holder.text("user", writer.user).text("client", writer.client).text("sql", writer.sql);
  return holder.print();
}

std::string conflicts_json(const node::StreamsStatus& status, bool shows_details) {
  std::vector<std::string> all;
  all.reserve(status.conflicts.size());
  for (const auto& conflict : status.conflicts) {
    JsonObject each;
    each.number("count", conflict.count)
        .number("age_ms", whole_milliseconds(conflict.age))
        .boolean("keeps_writer", conflict.keeps_writer);
    if (shows_details) each.text("sql", conflict.sql);
    all.push_back(each.print());
  }
  return json_array(all);
}

void write_suspensions(MetricsText& out, const node::StreamsStatus& status) {
  out.gauge("lockstep_transactions_suspended",
            "Open write transactions that this leader has suspended.",
            std::uint64_t{status.suspended});
  out.family("lockstep_transaction_suspensions_total", "counter",
             "Times that this node, as the leader, suspended a transaction, by cause: other_write, "
             "idle or silent_owner.");
  for (const auto& [cause, count] : counts_by_cause(status.suspensions))
    out.sample(count, {{"cause", cause}});
  out.counter("lockstep_transaction_repeats_total",
              "Times that this node, as the leader, repeated the earlier statements of a "
              "transaction to continue it.",
              status.repeats);
}

void write_claims(MetricsText& out, const node::StreamsStatus& status) {
  // In the order of node::ClaimResult.
  constexpr auto kResults =
      std::to_array<std::string_view>({"accepted", "stale", "owner_alive", "not_open"});
  static_assert(kResults.size() == std::tuple_size_v<node::ClaimCounts>);
  out.family("lockstep_transaction_claims_total", "counter",
             "Claims of transactions whose node did not respond, as this node decided them as the "
             "leader, by result: accepted, stale, owner_alive or not_open.");
  for (std::size_t i = 0; i < kResults.size(); ++i)
    out.sample(status.claims.at(i), {{"result", kResults.at(i)}});
}

void write_conflicts(MetricsText& out, const node::StreamsStatus& status) {
  out.family("lockstep_transaction_statement_conflicts", "gauge",
             "Conflicts of the five statements that have caused the most, by rank. "
             "transactions.conflicts in GET /status has their texts, in the same order.");
  for (std::size_t i = 0; i < std::min(status.conflicts.size(), kRankedConflicts); ++i)
    out.sample(status.conflicts[i].count, {{"rank", std::to_string(i + 1)}});
  out.gauge("lockstep_transaction_hot_statements",
            "Statements that conflict so often that their transactions keep the writer in "
            "concurrent mode.",
            static_cast<std::uint64_t>(std::ranges::count_if(
                status.conflicts, &node::StreamsStatus::Conflict::keeps_writer)));
}

}  // namespace

node::StreamsStatus streams_status(const Context& context) {
  return context.node.streams().status();
}

std::string transactions_json(const node::StreamsStatus& status, bool shows_details) {
  JsonObject ended;
  for (const auto& [outcome, count] : counts_by_outcome(status.ended)) ended.number(outcome, count);
  JsonObject suspensions;
  for (const auto& [cause, count] : counts_by_cause(status.suspensions))
    suspensions.number(cause, count);
  return JsonObject()
      .raw("holder", status.writer ? holder_json(*status.writer, shows_details) : "null")
      .number("waiters", status.waiting_for_writer)
      .number("suspended", status.suspended)
      .raw("suspensions", suspensions.print())
      .number("repeats", status.repeats)
      .raw("conflicts", conflicts_json(status, shows_details))
      .number("open_transactions", status.in_transaction)
      .number("read_transactions", status.read_transactions)
      .number("open_streams", status.open)
      .raw("ended", ended.print())
      .print();
}

void write_transactions(MetricsText& out, const node::StreamsStatus& status) {
  out.gauge("lockstep_streams_open",
            "Open streams (sessions of libSQL clients) that this node owns.",
            std::uint64_t{status.open});
  out.gauge("lockstep_transactions_open", "Open interactive transactions of those streams.",
            std::uint64_t{status.in_transaction});
  out.gauge("lockstep_transactions_reading",
            "Interactive transactions that hold a snapshot and have not written.",
            std::uint64_t{status.read_transactions});
  out.gauge("lockstep_transactions_waiting", "Streams that are queued for the writer.",
            std::uint64_t{status.waiting_for_writer});
  out.gauge("lockstep_transaction_holds_writer",
            "1 while a stream holds the writer and blocks other writes, otherwise 0.",
            std::uint64_t{status.writer ? 1U : 0U});
  out.gauge("lockstep_transaction_holder_age_seconds",
            "Time for which the current stream has held the writer, or 0 if none holds it.",
            status.writer ? status.writer->age : Duration::zero());
  out.family("lockstep_transactions_total", "counter",
             "Interactive transactions of this node's streams since it last opened its storage, by "
             "outcome: "
             "committed, rolled_back, conflict, timed_out, aborted or unknown.");
  for (const auto& [outcome, count] : counts_by_outcome(status.ended))
    out.sample(count, {{"outcome", outcome}});
  out.family("lockstep_session_reads_total", "counter",
             "Reads that asked for the level session since the node last opened its storage, by "
             "the level that they got: session or linearizable. A transaction counts once.");
  out.sample(status.session_reads.session, {{"level", "session"}});
  out.sample(status.session_reads.linearizable, {{"level", "linearizable"}});
  out.counter("lockstep_transaction_empty_commits_total",
              "Transactions that had changed nothing, and that this node, as the leader, committed "
              "without a log entry.",
              status.empty_commits);
  write_suspensions(out, status);
  write_claims(out, status);
  write_conflicts(out, status);
}

}  // namespace lockstep::api
