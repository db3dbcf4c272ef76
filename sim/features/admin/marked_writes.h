// MarkedWrites: writes that carry their number in a comment, by every route that can write. At the
// end, the committed log shows which of them took effect, and under which leader.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/login.h"
#include "sim/features/admin/probe.h"

namespace lockstep::sim {

class MarkedWrites {
 public:
  explicit MarkedWrites(World& world) : world_(world) {}

  // The caller sends the probe as `sender` says. This object outlives the probe's functions.
  Probe draw(Rng& rng, const ProbeSender& sender);
  // A write or a read that runs long enough to be cancelled, and the mark in its text.
  std::pair<Probe, std::string> draw_slow(Rng& rng, const ProbeSender& sender);
  // A write that was acknowledged must be committed once. One that was not permitted, or was
  // refused, redirected or cancelled, must not be committed.
  void judge() const;

 private:
  enum class Route : std::uint8_t { execute, request, queue, load, hrana };
  struct Write {
    Route route = Route::execute;
    ProbeSender sender;
    api::Request request = {};
    std::string refusal = {};  // If this is not empty, it says why the write must have no effect.
    bool was_acknowledged = false;
  };

  [[nodiscard]] std::string next_mark() const;
  [[nodiscard]] std::string next_insert() const;
  Probe add(Write write);
  Probe draw_on_stream(Rng& rng, const ProbeSender& sender);
  Probe open_stream(const ProbeSender& sender);
  [[nodiscard]] Probe repeat_key(api::Request request, const ProbeSender& first,
                                 const ProbeSender& second) const;
  std::string note_response(Write& write, const api::Response& response) const;
  [[nodiscard]] bool may_write_everywhere(const std::optional<Login>& login) const;
  [[nodiscard]] bool are_different_users(const ProbeSender& first, const ProbeSender& second) const;
  [[nodiscard]] std::string objection(const Write& write, std::size_t leader) const;
  void judge_commit(const Write& write, LogIndex index, Term term, bool is_again) const;

  World& world_;
  std::vector<Write> writes_;
};

}  // namespace lockstep::sim
