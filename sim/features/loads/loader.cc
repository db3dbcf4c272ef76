#include "sim/features/loads/loader.h"

#include <utility>

namespace lockstep::sim {
namespace {

constexpr Duration kCopyTimeout = seconds(3);
constexpr Duration kLoadTimeout = seconds(15);
// How long a node waits for another one's answer: less than a request may stay without one.
constexpr char kLoadTarget[] = "/db/load?timeout=10s";
constexpr std::uint64_t kPauseMax = 2'000;  // ms
constexpr std::size_t kPageBytes = 4096;

}  // namespace

api::Request copy_request() {
  return {.method = "GET", .target = "/db/backup", .headers = {}, .body = {}};
}

api::Request load_request(std::string file) {
  return {.method = "POST", .target = kLoadTarget, .headers = {}, .body = std::move(file)};
}

Loader::Loader(World& world) : world_(world), rng_(world.rng().derive("loader")) {}

void Loader::start(TimePoint until) {
  until_ = until;
  think();
}

void Loader::think() {
  const TimePoint next = world_.now() + milliseconds(rng_.below(kPauseMax) + 1);
  if (next < until_) world_.queue().at(next, [this] { copy(); });
}

void Loader::copy() {
  world_.clients().send(draw_machine(), copy_request(), kCopyTimeout, [this](Exchange exchange) {
    const bool is_there = exchange.fate == Fate::answered && exchange.response.status == 200 &&
                          exchange.response.body.size() > 2 * kPageBytes;
    if (!is_there) return think();
    std::string file = std::move(exchange.response.body);
    file.resize(file.size() - kPageBytes);
    load(std::move(file));
  });
}

void Loader::load(std::string file) {
  world_.clients().send(draw_machine(), load_request(std::move(file)), kLoadTimeout,
                        [this](const Exchange& exchange) {
                          world_.violations().judged("invalid restore acknowledged");
                          if (exchange.fate == Fate::answered && exchange.response.status == 200 &&
                              exchange.response.body.find("error") == std::string::npos)
                            return world_.violations().report(
                                world_.now(), "invalid restore acknowledged",
                                "POST /db/load of a truncated SQLite file must fail, but returned "
                                "HTTP 200. The node acknowledged the request before applying it, "
                                "or did not validate the file. Response: " +
                                    exchange.response.body);
                          think();
                        });
}

}  // namespace lockstep::sim
