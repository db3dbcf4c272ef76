#include "api/admin/transactions.h"

#include <array>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

#include "api/json/json_object.h"
#include "node/stream/streams.h"

namespace lockstep::api {
namespace {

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
  const auto in_ms = [](Duration duration) {
    return static_cast<std::uint64_t>(std::chrono::duration_cast<milliseconds>(duration).count());
  };
  JsonObject holder;
  holder.number("stream", writer.stream)
      .number("age_ms", in_ms(writer.age))
      .number("idle_ms", in_ms(writer.idle));
  if (shows_details)
    holder.text("user", writer.user).text("client", writer.client).text("sql", writer.sql);
  return holder.print();
}

}  // namespace

node::StreamsStatus streams_status(const Context& context) {
  return context.sessions == nullptr ? node::StreamsStatus() : context.node.streams().status();
}

std::string transactions_json(const node::StreamsStatus& status, bool shows_details) {
  JsonObject ended;
  for (const auto& [outcome, count] : counts_by_outcome(status.ended)) ended.number(outcome, count);
  return JsonObject()
      .raw("holder", status.writer ? holder_json(*status.writer, shows_details) : "null")
      .number("waiters", status.waiting_for_writer)
      .number("read_transactions", status.read_transactions)
      .number("open_streams", status.open)
      .raw("ended", ended.print())
      .print();
}

void write_transactions(MetricsText& out, const node::StreamsStatus& status) {
  out.gauge("lockstep_streams_open", "Open streams (sessions of libSQL clients).",
            std::uint64_t{status.open});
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
             "Interactive transactions since the node last opened its storage, by outcome: "
             "committed, rolled_back, conflict, timed_out, aborted or unknown.");
  for (const auto& [outcome, count] : counts_by_outcome(status.ended))
    out.sample(count, {{"outcome", outcome}});
}

}  // namespace lockstep::api
