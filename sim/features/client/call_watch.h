// CallWatch follows what the network and the cluster do to the calls of one thread, and decides
// whether an unknown outcome or a loss of state is explained. The errors that the thread has seen
// only narrow that decision, which always needs a recorded cause too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/http.h"
#include "sim/features/client/repeat_oracle.h"
#include "sim/features/client/thread_causes.h"
#include "sim/world/world.h"

namespace lockstep::sim::real_client {

class CallWatch {
 public:
  explicit CallWatch(World& world) : world_(world), causes_(world), repeats_(world) {}

  void begin_call(const client::Stream& stream);
  void note_request(std::size_t machine, const client::Request& request);
  // An attempt to connect, or a request, has got no whole response.
  void note_failure();
  void note_response(const client::Request& request, const client::Answer& answer, Duration waited);
  // The program has interrupted a call, or has given its stream up.
  void note_interruption();

  [[nodiscard]] RepeatOracle& repeats() { return repeats_; }
  [[nodiscard]] const ThreadCauses& causes() const { return causes_; }
  [[nodiscard]] TimePoint call_began() const { return call_.began; }
  // When the last request before this call was sent that ran statements without an error.
  [[nodiscard]] TimePoint earlier_success() const { return call_.earlier_success; }
  // Whether a request has failed or was interrupted since then, or the cluster was replaced.
  [[nodiscard]] bool has_trouble_since(TimePoint time) const;
  // Whether a connection may have lost state that it still had at `seen`. `text` is for a report.
  [[nodiscard]] bool explains_lost_state(std::string_view text, TimePoint seen) const;
  // The call has got a stored response without a baton.
  [[nodiscard]] bool has_bare_replay() const { return call_.has_bare_replay; }
  // The call's last response has named the version of the schema.
  [[nodiscard]] bool has_schema_version() const { return call_.has_schema_version; }
  // Returns why the call must not now end with the `message` of an unknown outcome, or "". The
  // client had to keep trying for `timeout`.
  [[nodiscard]] std::string objection_to_unknown(std::string_view message, Duration timeout) const;

 private:
  // A time in which each request got a response, and all nodes ran and followed one leader.
  struct Calm {
    TimePoint since;
    Term term;
    LogIndex committed;  // At its beginning.
    std::uint64_t keyed_responses = 0;
  };
  struct Call {
    TimePoint began = {};
    TimePoint earlier_success = {};  // See `last_success_`.
    std::optional<TimePoint> first_trouble = {};
    std::optional<Calm> calm = {};
    std::optional<TimePoint> worked_since = {};  // The beginning of a long calm with commits.
    bool was_settled = false;                    // The last response to a key was a success.
    bool has_expired_key = false;
    bool has_full_disk = false;  // The last response to a key was SQLITE_FULL.
    bool has_bare_replay = false;
    bool has_schema_version = false;
  };

  [[nodiscard]] bool may_have_forgotten_key(std::string_view message) const;
  void note_trouble();
  void note_calm(bool is_keyed);
  [[nodiscard]] std::optional<Term> undisturbed_term() const;

  World& world_;
  ThreadCauses causes_;
  RepeatOracle repeats_;
  Call call_;
  std::optional<TimePoint> last_trouble_;
  TimePoint last_success_;  // When the last request was sent that ran statements without an error.
};

}  // namespace lockstep::sim::real_client
