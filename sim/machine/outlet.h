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

class SimOutlet final : public api::Outlet, public std::enable_shared_from_this<SimOutlet> {
 public:
  // Finds the outlet that Machine::handle() creates while this object exists, for a client that
  // reads a response as it is made. At most one exists at a time.
  class Capture {
   public:
    Capture();
    ~Capture();
    Capture(const Capture&) = delete;
    Capture& operator=(const Capture&) = delete;
    // Precondition: the request has not been answered yet.
    [[nodiscard]] std::shared_ptr<SimOutlet> outlet() const { return outlet_->shared_from_this(); }

   private:
    friend SimOutlet;
    SimOutlet* outlet_ = nullptr;
  };

  // The client dawdles over the first `slow_pieces`.
  SimOutlet(const api::Request& request, std::weak_ptr<Gate> gate, std::size_t slow_pieces);

  void begin(api::Response head) override { begun_ = std::move(head); }
  bool put(std::string piece) override;
  [[nodiscard]] bool has_room() override { return !is_full_ && !is_stalled(); }
  void close() override { closed_ = true; }
  // What the client has got in the end, with the rest.
  api::Response complete(api::Response rest);
  // The response so far, from which a client may remove what it has read. Null before begin().
  [[nodiscard]] api::Response* begun() { return begun_ ? &*begun_ : nullptr; }
  // While it is full, has_room() is false.
  void set_full(bool is_full) { is_full_ = is_full; }

 private:
  [[nodiscard]] bool is_stalled() const;

  std::weak_ptr<Gate> gate_;
  std::shared_ptr<sql::Demand> stalled_;
  std::size_t slow_pieces_;  // that are yet to come
  Duration pause_{};         // What is left of "x-pauses".
  bool closed_ = false;
  bool is_full_ = false;
  std::optional<api::Response> begun_;
};

}  // namespace lockstep::sim
