// What can be wrong with transactions, named as Adya ("Weak Consistency", 1999) and Elle name it,
// and which isolation level forbids it.
//
// Cycles are named by their links: ww (wrote after), wr (read what the other wrote), rw (read what
// the other then overwrote), and the order in which things happened: of one process, or of real
// time.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::check {

enum class Anomaly : std::uint8_t {
  // Of an element or a list.
  duplicate_elements,  // an element is in a list twice
  garbage_read,        // an element that nobody appended
  incompatible_order,  // no order of appends gives both of two lists, or a list and a transaction
  aborted_read,        // G1a: an element of a transaction that failed
  intermediate_read,   // G1b: a list that ends within what another transaction appended
  dirty_update,        // a transaction built upon what a failed one wrote
  future_read,         // a transaction saw what it only appended later
  internal,            // a transaction saw something else than its own earlier steps imply
  lost_update,         // two transactions saw the same list and both appended to it
  // Cycles; the worst first, each list of five in the same order.
  g0,             // ww
  g1c,            // ww and wr
  g_single,       // one rw
  g_nonadjacent,  // several rw, never two in a row
  g2_item,        // several rw
  g0_process,     // the same with the order of a process
  g1c_process,
  g_single_process,
  g_nonadjacent_process,
  g2_item_process,
  g0_realtime,  // the same with real time
  g1c_realtime,
  g_single_realtime,
  g_nonadjacent_realtime,
  g2_item_realtime,
  count_
};
inline constexpr std::size_t kAnomalies = static_cast<std::size_t>(Anomaly::count_);
// "G1a", "G-single-item-realtime", "internal" ...
const char* anomaly_name(Anomaly anomaly);

// The weakest first; but repeatable_read and snapshot_isolation forbid different things.
enum class Isolation : std::uint8_t {
  read_uncommitted,
  read_committed,
  repeatable_read,
  snapshot_isolation,
  serializable,
  strong_session_serializable,  // and each process sees its own order
  strict_serializable,          // and everybody that of real time
  count_
};
inline constexpr std::size_t kIsolations = static_cast<std::size_t>(Isolation::count_);
const char* isolation_name(Isolation isolation);
std::optional<Isolation> isolation_from_name(std::string_view name);

// The order of events that a level promises to keep, beside that of the data.
enum class Order : std::uint8_t { none, process, realtime };
Order order_of(Isolation isolation);
bool forbids(Isolation isolation, Anomaly anomaly);

}  // namespace lockstep::check
