// A platform for tests of the stream client. All its addresses lead to one script, which gives its
// responses in order.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "client/stream/stream.h"

namespace lockstep::client {

class ScriptedNode final : public Platform {
 public:
  struct Received {
    HostPort address;
    Request request;
  };

  std::deque<std::optional<Answer>> responses;  // An empty one is a connection that breaks.
  std::vector<Received> received;               // Only the requests with statements.
  std::optional<std::size_t> slow;              // The response to this one of them takes a second.
  bool has_virtual_clock = false;

  Result<std::unique_ptr<Transport>> connect(const HostPort& address, const Patience&,
                                             std::shared_ptr<const tls::Context>) override {
    return std::make_unique<Connection>(*this, address);
  }
  TimePoint now() override { return now_; }
  void sleep(Duration span, int) override { now_ += span; }
  bool is_stopped(int) override { return false; }
  std::array<std::uint64_t, 2> random_bits() override { return {++draws_, 0}; }
  std::int64_t process_id() override { return 1; }
  Waiter* waiter() override { return nullptr; }
  void lock() override {}
  void unlock() override {}

 private:
  struct Connection final : Transport {
    Connection(ScriptedNode& owner, HostPort to) : node(owner), address(std::move(to)) {}
    bool usable() override { return true; }
    [[nodiscard]] bool was_left_usable() const override { return true; }
    Result<Answer> exchange(const Request& request, const Patience& patience,
                            const Receiver& receiver) override {
      TRY_ASSIGN(Answer answer, respond(request, patience, receiver));
      if (node.has_virtual_clock) answer.headers.emplace_back("x-lockstep-clock", "virtual");
      return answer;
    }
    Result<Answer> respond(const Request& request, const Patience& patience,
                           const Receiver& receiver) {
      if (!request.body.contains("stmt"))
        return Answer{.status = 200, .headers = {{"x-lockstep-index", "1"}}, .body = ""};
      node.received.push_back({address, request});
      std::optional<Answer> answer;
      if (!node.responses.empty()) {
        answer = std::move(node.responses.front());
        node.responses.pop_front();
      }
      if (node.slow == node.received.size() - 1)
        for (Duration waited = patience.silence; waited < seconds(1); waited += patience.silence)
          if (!patience.waits_longer()) return fail(Errc::unknown, "timed out");
      if (!answer) return fail(Errc::unknown, "the connection was reset");
      if (answer->status == 200) TRY(receiver(*answer, std::exchange(answer->body, {})));
      return *std::move(answer);
    }

    ScriptedNode& node;
    HostPort address;
  };

  TimePoint now_;
  std::uint64_t draws_ = 0;
};

}  // namespace lockstep::client
