#include "sim/check/txn/anomalies.h"

namespace lockstep::check {

namespace {

constexpr std::array<const char*, kAnomalies> kAnomalyNames = {
    "duplicate-elements",
    "garbage-read",
    "incompatible-order",
    "G1a",
    "G1b",
    "dirty-update",
    "future-read",
    "internal",
    "lost-update",
    "G0",
    "G1c",
    "G-single-item",
    "G-nonadjacent-item",
    "G2-item",
    "G0-process",
    "G1c-process",
    "G-single-item-process",
    "G-nonadjacent-item-process",
    "G2-item-process",
    "G0-realtime",
    "G1c-realtime",
    "G-single-item-realtime",
    "G-nonadjacent-item-realtime",
    "G2-item-realtime",
};
constexpr std::array<const char*, kIsolations> kIsolationNames = {
    "read-uncommitted",   "read-committed", "repeatable-read",
    "snapshot-isolation", "serializable",   "strong-session-serializable",
    "strict-serializable"};

}  // namespace

const char* anomaly_name(Anomaly anomaly) {
  return kAnomalyNames[static_cast<std::size_t>(anomaly)];
}

const char* isolation_name(Isolation isolation) {
  return kIsolationNames[static_cast<std::size_t>(isolation)];
}

std::optional<Isolation> isolation_from_name(std::string_view name) {
  for (std::size_t i = 0; i < kIsolations; ++i) {
    if (name == kIsolationNames[i]) return static_cast<Isolation>(i);
  }
  return std::nullopt;
}

Order order_of(Isolation isolation) {
  if (isolation == Isolation::strict_serializable) return Order::realtime;
  return isolation == Isolation::strong_session_serializable ? Order::process : Order::none;
}

bool forbids(Isolation isolation, Anomaly anomaly) {
  switch (anomaly) {
    // No order of versions could show these, and Adya's levels all suppose that there is one.
    case Anomaly::duplicate_elements:
    case Anomaly::garbage_read:
    case Anomaly::g0:
      return true;
    case Anomaly::incompatible_order:
    case Anomaly::aborted_read:
    case Anomaly::intermediate_read:
    case Anomaly::dirty_update:
    case Anomaly::future_read:
    case Anomaly::g1c:
      return isolation >= Isolation::read_committed;
    case Anomaly::internal:
      return isolation >= Isolation::snapshot_isolation;
    case Anomaly::lost_update:
    case Anomaly::g_single:
    case Anomaly::g_nonadjacent:
      return isolation >= Isolation::repeatable_read;
    case Anomaly::g2_item:
      return isolation >= Isolation::serializable || isolation == Isolation::repeatable_read;
    case Anomaly::g0_process:
    case Anomaly::g1c_process:
    case Anomaly::g_single_process:
    case Anomaly::g_nonadjacent_process:
    case Anomaly::g2_item_process:
      return isolation >= Isolation::strong_session_serializable;
    default:
      return isolation == Isolation::strict_serializable;
  }
}

}  // namespace lockstep::check
