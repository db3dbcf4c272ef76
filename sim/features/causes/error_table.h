// The table that says which causes may explain which error. sim/oracles/errors.h has the other half
// of an error's meaning: what it promises about the data, which is judged whatever its cause.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string_view>

#include "base/time.h"
#include "sim/machine/cause_ledger.h"

namespace lockstep::sim {

enum class ErrorKind : std::uint8_t {
  // These are in responses. See response_errors.h.
  unavailable,
  unknown_outcome,
  lost_stream,
  aborted,
  busy,
  overload,
  interrupted,
  no_memory,
  late_memory_refusal,
  disk_full,
  // Each of these is an allowance of one oracle, which asks whether its cause still lasts.
  slow_steps,
  small_quota,
  archive_rewrite,
  count_
};
inline constexpr std::size_t kErrorKinds = static_cast<std::size_t>(ErrorKind::count_);

class CauseSet {
 public:
  constexpr CauseSet() = default;
  constexpr CauseSet(std::initializer_list<CauseKind> causes) {
    for (const CauseKind cause : causes) add(cause);
  }

  constexpr void add(CauseKind cause) { bits_ |= bit(cause); }
  [[nodiscard]] constexpr bool has(CauseKind cause) const { return (bits_ & bit(cause)) != 0; }
  [[nodiscard]] constexpr CauseSet operator|(CauseSet other) const {
    other.bits_ |= bits_;
    return other;
  }

 private:
  static constexpr std::uint64_t bit(CauseKind cause) {
    return std::uint64_t{1} << static_cast<unsigned>(cause);
  }

  std::uint64_t bits_ = 0;
};

// Each of these can keep a node from answering, or can cost the cluster its leader.
inline constexpr CauseSet kOutages = {CauseKind::lost_message,
                                      CauseKind::late_message,
                                      CauseKind::node_down,
                                      CauseKind::pause,
                                      CauseKind::stalled_worker,
                                      CauseKind::slow_job,
                                      CauseKind::clock_skew,
                                      CauseKind::full_disk,
                                      CauseKind::damaged_disk,
                                      CauseKind::short_log,
                                      CauseKind::catch_up,
                                      CauseKind::membership_change,
                                      CauseKind::leadership_transfer,
                                      CauseKind::election,
                                      CauseKind::forced_recovery,
                                      CauseKind::load};

struct ErrorRow {
  // What the ledger does about an error for which it finds no cause.
  enum class Role : std::uint8_t {
    counts,   // It counts an objection. Only the oracles' own rules can fail the run.
    decides,  // It also fails the run.
  };
  // Where a cause must have happened. The path of a request consists of the nodes that its stream
  // has used, and those that have led. A cause of the whole cluster is always near enough.
  enum class Reach : std::uint8_t {
    path,
    path_or_quorum,  // Or on so many other voters that the rest are no majority.
    anywhere,
  };

  ErrorKind kind;
  std::string_view name;
  Role role;
  CauseSet causes;
  Reach reach;
  Duration aftermath;  // A cause may have ended this long before the request began.
};

// In the order of ErrorKind.
[[nodiscard]] std::span<const ErrorRow> error_table();

}  // namespace lockstep::sim
