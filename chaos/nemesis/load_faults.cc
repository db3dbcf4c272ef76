// Faults that leave a node whole and make its life hard: too little processor, and bad clients.
#include <fmt/format.h>

#include <thread>
#include <vector>

#include "chaos/cluster/http_client.h"
#include "chaos/nemesis/nemesis.h"
#include "client/answer_parser.h"

namespace lockstep::chaos {
namespace {

using Steady = std::chrono::steady_clock;

// Clients that all do the same, and far more of them than the workload has.
class Crowd {
 public:
  explicit Crowd(const Place& place) : place_(place) {}

  // A failure is Errc::refused throughout: it is the node's doing, not this machine's.
  Result<std::string> begin(std::string_view bytes) {
    while (links_.size() < kSize) {
      TRY_ASSIGN(client::Link link, client::Link::open({place_.address, place_.http_port}, kSoon));
      links_.push_back(std::move(link));
    }
    TRY(send(bytes));
    return fmt::format("{} clients have sent {} bytes each", kSize, bytes.size());
  }
  Status send(std::string_view bytes) {
    for (client::Link& each : links_)
      if (!each.send_all(bytes, kSoon)) return fail(Errc::refused, "the node closed a connection");
    return {};
  }
  Result<std::string> take_answers() {
    for (client::Link& each : links_)
      if (!receive_response(each)) return fail(Errc::refused, "a client received no response");
    return "every client received a complete response";
  }
  void leave() { links_.clear(); }
  // Whether the node, by its own count, has them or is rid of them.
  [[nodiscard]] Result<std::string> seen(bool there) const {
    const auto open = get_metric(place_, "lockstep_http_connections");
    if (!open) return fail(Errc::refused, "the node did not report lockstep_http_connections");
    const std::string told = fmt::format("the node has {} connections", *open);
    if ((*open >= kSize) != there) return fail(Errc::refused, told);
    return told;
  }

 private:
  static constexpr std::size_t kSize = 32;
  static inline const client::Patience kSoon{.silence = seconds(3)};

  static Status receive_response(client::Link& link) {
    const client::Receiver keep_body;
    client::AnswerParser parser(keep_body);
    while (!parser.done()) {
      TRY_ASSIGN(const std::string bytes, link.receive_some(kSoon));
      TRY(parser.put(bytes));
    }
    return {};
  }

  const Place& place_;
  std::vector<client::Link> links_;
};

// The mean of some, each at another moment.
Duration answer_time(const Place& place) {
  constexpr int kSamples = 5;
  Duration sum{};
  for (int i = 0; i < kSamples; ++i) {
    std::this_thread::sleep_for(milliseconds(10));
    const auto before = Steady::now();
    (void)get_page(place, "/readyz?noleader", milliseconds(500));
    sum += Steady::now() - before;
  }
  return sum / kSamples;
}

}  // namespace

void Nemesis::starve(std::size_t node) {
  if (!await_ready()) return;
  const Duration before = answer_time(place_of(node));
  play(
      name_of(node), [&] { return ask(node, "starve"); },
      [&]() -> Result<std::string> {
        const Duration now = answer_time(place_of(node));
        const std::string told = fmt::format("response latency: {} ms (before the fault: {} ms)",
                                             now / milliseconds(1), before / milliseconds(1));
        if (now < before + milliseconds(10)) return fail(Errc::refused, told);
        return told;
      },
      [&] { return ask(node, "cont"); });
}

void Nemesis::slow_clients(std::size_t node) {
  constexpr std::size_t kDrops = 10;  // bytes that come one by one
  if (!await_ready()) return;
  const std::string request =
      bytes_of(sim::dump_request("SELECT zeroblob(100000)", check::Level::none), place_of(node));
  const std::size_t first = rng_.between(1, request.size() - kDrops);
  Crowd crowd(place_of(node));
  workload_.prefer(node);
  play(
      name_of(node), [&] { return crowd.begin(request.substr(0, first)); },
      [&]() -> Result<std::string> {
        for (std::size_t i = 0; i < kDrops; ++i) {
          TRY(crowd.send(request.substr(first + i, 1)));
          std::this_thread::sleep_for(milliseconds(10));
        }
        TRY(crowd.send(request.substr(first + kDrops)));
        // They are as slow to listen.
        std::this_thread::sleep_for(milliseconds(200));
        return crowd.seen(true);
      },
      [&] { return crowd.take_answers(); });
}

// All that is missing are blanks behind the JSON. A node that carries it out all the same is found
// by the audit of the counter.
void Nemesis::half_clients(std::size_t node) {
  constexpr std::size_t kMissing = 50;
  if (!await_ready()) return;
  const std::string body = R"(["UPDATE counter SET n = n + 1000000"])" + std::string(kMissing, ' ');
  const std::string request = bytes_of(json_request("POST", "/db/execute", body), place_of(node));
  Crowd crowd(place_of(node));
  workload_.prefer(node);
  play(
      name_of(node), [&] { return crowd.begin(request.substr(0, request.size() - kMissing)); },
      [&] { return eventually([&] { return crowd.seen(true); }); },
      [&] {
        crowd.leave();
        return eventually([&] { return crowd.seen(false); });
      });
}

}  // namespace lockstep::chaos
