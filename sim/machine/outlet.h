// SimOutlet: the way of a long answer to its client, which takes all of it at once. Where jobs can
// pause, one with the header "x-stalls" takes nothing until it leaves, and one with
// "x-pauses: N" waits N milliseconds before it takes the first piece.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "api/handler.h"
#include "sim/machine/gate.h"

namespace lockstep::sim {

class SimOutlet final : public api::Outlet {
 public:
  // The client dawdles over the first `slow_pieces`.
  SimOutlet(const api::Request& request, std::weak_ptr<Gate> gate, std::size_t slow_pieces);

  void begin(api::Response head) override { begun_ = std::move(head); }
  bool put(std::string piece) override;
  [[nodiscard]] bool has_room() override { return !is_stalled(); }
  void close() override { closed_ = true; }
  // What the client has got in the end, with the rest.
  api::Response complete(api::Response rest);

 private:
  [[nodiscard]] bool is_stalled() const;

  std::weak_ptr<Gate> gate_;
  std::shared_ptr<sql::Demand> stalled_;
  std::size_t slow_pieces_;  // that are yet to come
  Duration pause_{};         // What is left of "x-pauses".
  bool closed_ = false;
  std::optional<api::Response> begun_;
};

}  // namespace lockstep::sim
