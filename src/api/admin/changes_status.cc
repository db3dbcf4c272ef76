#include "api/admin/changes_status.h"

#include <algorithm>
#include <cstdint>

#include "api/changes/change_service.h"
#include "api/json/json_object.h"
#include "base/duration.h"

namespace lockstep::api {
namespace {

sql::ChangeLogState log_state_of(const ChangeService& service) {
  sql::ChangeLogState state = service.log_state.value_or(sql::ChangeLogState{});
  state.delivered = std::max(state.delivered, service.accepted_index);
  return state;
}

Duration webhook_lag(const Context& context) {
  const auto& since = context.options.changes->waiting_since;
  if (!since) return {};
  return milliseconds(std::max<std::int64_t>(context.clock.wall().unix_ms - since->unix_ms, 0));
}

}  // namespace

std::string changes_json(const Context& context) {
  const ChangeService& service = *context.options.changes;
  const sql::ChangeLogState state = log_state_of(service);
  JsonObject cdc;
  if (!service.webhook.service_id.empty()) cdc.text("service_id", service.webhook.service_id);
  return cdc.text("node_id", context.self.value)
      .text("dir", context.options.folder)
      .text("sink", service.sink)
      .boolean("is_leader", context.leads())
      .boolean("capturing", service.log_state.has_value())
      .number("highwater_mark", state.delivered)
      .number("retained_since", state.floor)
      .number("dropped_commits", state.dropped)
      .number("open_feeds", service.open_feeds)
      .text("lag", lockstep::to_string(webhook_lag(context)))
      .text("last_error", service.last_error)
      .raw("fifo", JsonObject()
                       .boolean("has_next", service.backlog > 0)
                       .number("length", service.backlog)
                       .print())
      .print_sorted();
}

std::string changes_store_json(const Context& context) {
  const bool is_on = context.options.changes != nullptr;
  return JsonObject().boolean("enabled", is_on).boolean("registered", is_on).print();
}

void write_changes(MetricsText& out, const Context& context) {
  const ChangeService* const service = context.options.changes.get();
  if (service == nullptr) return;
  const sql::ChangeLogState state = log_state_of(*service);
  out.gauge("lockstep_cdc_retained_since_index",
            "The oldest position from which GET /db/changes can resume.", state.floor);
  out.gauge("lockstep_cdc_open_feeds", "Clients that are reading GET /db/changes on this node.",
            service->open_feeds);
  out.gauge("lockstep_cdc_delivered_index",
            "The webhook has accepted every commit up to this log index.", state.delivered);
  out.gauge("lockstep_cdc_webhook_lag_seconds",
            "The age of the oldest commit that this leader has not delivered to the webhook; 0 if "
            "there is none, and on a follower.",
            webhook_lag(context));
  out.counter("lockstep_cdc_losses_total",
              "How often this node, as the leader, dropped changes: a commit did not fit into the "
              "change log, the full log lost undelivered commits, or a batch was given up.",
              service->capture->incomplete_commits.load() + service->overflows +
                  service->batches_abandoned);
  out.counter("lockstep_cdc_dropped_commits_total",
              "Commits that left the full change log before the webhook accepted them, in the "
              "whole cluster.",
              state.dropped);
  out.counter("lockstep_cdc_batches_sent_total",
              "Batches that the webhook accepted from this node.", service->batches_sent);
  out.counter("lockstep_cdc_failed_attempts_total", "Requests to the webhook that failed.",
              service->attempts_failed);
  out.counter("lockstep_cdc_abandoned_batches_total",
              "Batches that were replaced by a GAP event, after transmit_max_retries attempts or "
              "because one commit got HTTP status 413.",
              service->batches_abandoned);
}

std::vector<DebugVar> changes_vars(const Context& context) {
  const ChangeService* const service = context.options.changes.get();
  if (service == nullptr) return {};
  return {{"cdc.service", "dropped_failed_to_send", service->batches_abandoned},
          {"cdc.service", "fifo_size", service->backlog},
          {"cdc.service", "num_bytes_tx", service->bytes_sent},
          {"cdc.service", "num_events_tx_failed", service->attempts_failed},
          {"cdc.service", "num_events_tx_ok", service->batches_sent},
          {"cdc.service", "retries", service->retries},
          {"db", "dropped_cdc_events", log_state_of(*service).dropped}};
}

}  // namespace lockstep::api
