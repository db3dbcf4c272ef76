#include "sim/features/client/simulated_platform.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <string>
#include <string_view>

#include "base/check.h"

namespace lockstep::sim::real_client {
namespace {

// No event tells a client that a process has died, so a waiting thread looks at growing intervals.
constexpr Duration kFirstLook = milliseconds(20);
constexpr Duration kLookIntervalMax = milliseconds(320);

void append_in_lower_case(api::Headers& all, const api::Headers& more) {
  for (const auto& header : more)
    for (char& c : all.emplace_back(header).first)
      if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
}

api::Request node_request(const client::Request& request) {
  api::Request converted{
      .method = request.method, .target = request.target, .headers = {}, .body = request.body};
  append_in_lower_case(converted.headers, request.headers);
  return converted;
}

client::Answer client_answer(api::Response response) {
  client::Answer answer{.status = response.status, .headers = {}, .body = std::move(response.body)};
  if (response.common) append_in_lower_case(answer.headers, *response.common);
  append_in_lower_case(answer.headers, response.headers);
  return answer;
}

std::string timeout_text(Duration silence) {
  return fmt::format("timed out after {} ms", silence / milliseconds(1));
}

}  // namespace

// It behaves as HttpConnection does on a TCP socket.
class SimulatedPlatform::Connection final : public client::Transport {
 public:
  Connection(SimulatedPlatform& platform, std::size_t machine)
      : platform_(platform),
        machine_(machine),
        start_(platform.world_.machine(machine).process_start()) {}
  ~Connection() override { close(); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // A node that stops closes its idle connections.
  bool usable() override {
    return !flight_ && ClientThread::current() != nullptr && !is_reset() &&
           (platform_.network_.is_silent(machine_) ||
            platform_.world_.machine(machine_).listening());
  }
  [[nodiscard]] bool was_left_usable() const override { return !flight_; }

  Result<client::Answer> exchange(const client::Request& request, const client::Patience& patience,
                                  const client::Receiver& receiver) override {
    platform_.watch().note_request(machine_, request);
    flight_ = platform_.network_.send(machine_, node_request(request));
    Result<client::Answer> answer = receive(request, patience, receiver);
    if (!answer) platform_.watch().note_failure();
    return answer;
  }

 private:
  [[nodiscard]] bool is_reset() const {
    const Machine& machine = platform_.world_.machine(machine_);
    return (!machine.alive() || machine.process_start() != start_) &&
           !platform_.network_.is_silent(machine_);
  }

  void close() {
    if (!flight_) return;
    flight_->thread = nullptr;
    if (flight_->sees_close) flight_->demand->end();
  }

  Result<client::Answer> receive(const client::Request& request, const client::Patience& patience,
                                 const client::Receiver& receiver) {
    const TimePoint sent = platform_.now();
    TRY_ASSIGN(const bool was_stopped, await_end(patience));
    if (flight_->end == Flight::End::reset) return fail(Errc::unknown, std::strerror(ECONNRESET));
    const bool is_whole = flight_->end == Flight::End::response;
    client::Answer answer = client_answer(std::move(flight_->response));
    if (is_whole) platform_.watch().note_response(request, answer, platform_.now() - sent);
    if (receiver && answer.status == 200) {
      const std::string body = std::exchange(answer.body, {});
      const std::size_t cut = platform_.rng_.below(body.size() + 1);
      TRY(receiver(answer, std::string_view(body).substr(0, cut)));
      if (is_whole) TRY(receiver(answer, std::string_view(body).substr(cut)));
    }
    if (!is_whole) return fail(Errc::unknown, "the connection ended in the middle of the response");
    if (!was_stopped) flight_.reset();
    return answer;
  }

  // Returns whether the end came after the caller's stop.
  Result<bool> await_end(const client::Patience& patience) {
    const auto end_of_silence = [&] {
      return patience.silence > Duration{} ? platform_.now() + patience.silence : kNever;
    };
    TimePoint deadline = end_of_silence();
    bool was_stopped = false;
    for (Duration look = kFirstLook; flight_->end == Flight::End::none;
         look = std::min(2 * look, kLookIntervalMax)) {
      if (is_reset()) return fail(Errc::unknown, std::strerror(ECONNRESET));
      if (!was_stopped && platform_.is_stopped(patience.stop)) {
        was_stopped = true;
        deadline = platform_.now() + patience.after_stop;
        if (patience.closes_at_stop && flight_->sees_close) flight_->demand->end();
      }
      if (platform_.now() < deadline) {
        platform_.wait(std::min(deadline, platform_.now() + look));
      } else if (was_stopped) {
        return fail(Errc::unknown, "interrupted");
      } else if (patience.waits_longer && patience.waits_longer()) {
        deadline = end_of_silence();
      } else {
        return fail(Errc::unknown, timeout_text(patience.silence));
      }
    }
    return was_stopped;
  }

  SimulatedPlatform& platform_;
  const std::size_t machine_;
  const std::uint64_t start_;
  std::shared_ptr<Flight> flight_;  // It stays if an exchange has left the connection unusable.
};

void SimulatedPlatform::add_thread(const ClientThread& thread, CallWatch& watch) {
  watches_.emplace_back(&thread, &watch);
}

CallWatch& SimulatedPlatform::watch() {
  const auto found =
      std::ranges::find(watches_, ClientThread::current(), &decltype(watches_)::value_type::first);
  CHECK(found != watches_.end());
  return *found->second;
}

Result<std::unique_ptr<client::Transport>> SimulatedPlatform::connect(
    const HostPort& address, const client::Patience& patience,
    std::shared_ptr<const tls::Context>) {
  if (ClientThread::current() == nullptr) return fail(Errc::refused, "the run is over");
  const std::size_t machine = network_.route(address);
  sleep(microseconds(rng_.between(50, 1'000)), -1);
  const bool is_silent = network_.is_silent(machine);
  if (!is_silent && world_.machine(machine).listening())
    return std::make_unique<Connection>(*this, machine);
  if (is_silent) {
    do sleep(patience.silence, -1);
    while (patience.waits_longer && patience.waits_longer());
  }
  watch().note_failure();
  return fail(Errc::refused, fmt::format("cannot connect to {}: {}", to_string(address),
                                         is_silent ? timeout_text(patience.silence)
                                                   : std::strerror(ECONNREFUSED)));
}

void SimulatedPlatform::wait(TimePoint deadline) {
  CHECK(!is_locked_);
  ClientThread::current()->wait(deadline);
}

void SimulatedPlatform::sleep(Duration span, int stop) {
  for (const TimePoint end = now() + span; now() < end && !is_stopped(stop);) wait(end);
}

bool SimulatedPlatform::is_stopped(int stop) {
  return stop == kThreadStop && ClientThread::current()->is_stopped();
}

void SimulatedPlatform::lock() {
  CHECK(!std::exchange(is_locked_, true));
}

void SimulatedPlatform::unlock() {
  CHECK(std::exchange(is_locked_, false));
}

}  // namespace lockstep::sim::real_client
