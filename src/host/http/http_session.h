// HttpSession: one connection of the HTTP server. It reads a request, hands it to the handler as a
// turn, writes the answer, and begins again: one request is in work at a time, so answers come in
// order. It lives as long as an operation on its socket is under way, or a Responder of it exists.
// It belongs to one thread at a time (host/http/http_threads.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "host/http/http_clients.h"
#include "host/http/http_outlet.h"
#include "host/http/http_rest.h"
#include "tls/channel.h"

namespace lockstep::host {

struct HttpConnection;

class HttpSession : public std::enable_shared_from_this<HttpSession> {
 public:
  // Takes over a connected, non-blocking socket, and TLS on it if there is some.
  static void begin(std::shared_ptr<HttpClients> clients, int fd, bool v6,
                    std::unique_ptr<tls::Channel> channel = nullptr);
  HttpSession(std::shared_ptr<HttpClients> clients, int fd, bool v6,
              std::unique_ptr<tls::Channel> channel);
  ~HttpSession();
  HttpSession(const HttpSession&) = delete;
  HttpSession& operator=(const HttpSession&) = delete;

  void close();
  // Closes it if its client has been silent for too long.
  void close_if_silent(TimePoint now);
  // Its request is in work: that ends as if its client had left, and the answer is the last one.
  void dismiss();
  // The header of a request has come whole.
  [[nodiscard]] bool has_asked() const;
  [[nodiscard]] std::uint64_t held() const { return held_; }
  [[nodiscard]] bool streams() const { return streams_; }
  [[nodiscard]] TimePoint deadline() const { return deadline_; }
  // Its turn has come (HttpClients::read_in_turn(), write_in_turn()).
  void read_now();
  void write_now();
  // For who sends a request, or waits for an answer: since when; the socket; and that it has sent
  // all it ever will, which is taken for its departure (a client that only says so is answered all
  // the same).
  [[nodiscard]] TimePoint asked_at() const { return asked_at_; }
  [[nodiscard]] int socket() const;
  void client_left() { demand_->end(); }
  [[nodiscard]] bool has_left() const { return demand_->has_ended(); }
  [[nodiscard]] bool awaits_write() const { return *awaits_write_; }

 private:
  using Doing = HttpClients::Doing;
  void change(Doing doing);
  void hold(std::uint64_t bytes);
  bool reserve(sql::MemoryReservation& reservation, std::uint64_t bytes);
  void move_to(std::shared_ptr<HttpClients> target, HttpClients::Work then);
  void set_deadline(Duration from_now);
  void begin_request();
  void read();
  void came(std::size_t size, bool fails);
  void head_came();
  [[nodiscard]] std::size_t bytes_so_far()
      const;  // of the request, but for what is parsed of its head
  void parse();
  void dispatch();
  void hand_over();
  static void serve(std::shared_ptr<HttpSession> self, api::Request&& request,
                    std::shared_ptr<api::Outlet> outlet);
  void refuse(unsigned status, std::string_view text);
  void refuse_for_room();
  void end_body();
  void linger();
  void discard();

  // http_session_answer.cc
  void answer(api::Response&& response);
  void listen_to_outlet();
  void send_pieces();
  void end_pieces();
  void reset_at_close(bool on);
  void write_in_turn();
  void written();

  std::shared_ptr<HttpClients> clients_;
  std::unique_ptr<HttpConnection> connection_;
  const std::shared_ptr<sql::Demand> demand_ = std::make_shared<sql::Demand>();
  const std::shared_ptr<sql::SharedWord<bool>> awaits_write_ =
      std::make_shared<sql::SharedWord<bool>>();  // See api::Request.
  sql::MemoryReservation request_memory_{clients_->options.memory.get(), sql::MemoryFor::request};
  sql::MemoryReservation response_memory_{clients_->options.memory.get(), sql::MemoryFor::answer};
  Doing doing_ = Doing::idle;
  std::optional<HttpClients::List::iterator> place_;  // Empty while it moves between threads.
  std::shared_ptr<HttpOutlet> outlet_;                // for the request in work
  std::shared_ptr<HttpRest> body_rest_;               // while its body is still coming
  bool streams_ = false;                              // its answer goes out in pieces
  std::optional<api::Response> rest_{};               // of that, once it has come
  TimePoint deadline_ = kNever;
  TimePoint asked_at_{};
  std::uint64_t held_ = 0;          // bytes of its request or response
  std::uint64_t header_bytes_ = 0;  // of this request
  std::uint64_t timed_bytes_ = 0;   // of this request, when its deadline was last set
  std::uint64_t untaken_ = 0;       // bytes that the client had not taken when we last looked
  bool reading_ = false;            // a read is under way
  bool continued_ = false;          // "100 Continue" was sent
  bool was_read_late_ = false;      // The request's first bytes lay unread for too long.
  bool keep_alive_ = true;
  bool http_1_0_ = false;
  bool is_head_ = false;
  bool lingers_ = false;
};

}  // namespace lockstep::host
