// How an HttpSession gives its client the answer: whole, or in pieces as they are made.
#include <boost/asio/buffer.hpp>
#include <utility>

#include "host/http/http_connection.h"
#include "host/http/http_session.h"
#include "host/http/http_threads.h"

namespace lockstep::host {

namespace asio = boost::asio;
using boost::system::error_code;

void HttpSession::listen_to_outlet() {
  outlet_->listen(&clients_->loop, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->send_pieces();
  });
}

// Sends the next piece of a large response, unless the previous one is still being written.
void HttpSession::send_pieces() {
  if (doing_ != Doing::waiting || !outlet_ || !outlet_->has_begun()) return;
  // Reading the spool file may block, which the Raft thread must not do.
  if (clients_->is_on_raft_thread() && !reading_ && !body_rest_ && !clients_->stopping)
    if (auto target = clients_->threads->next_io_thread())
      return move_to(std::move(target), &HttpSession::send_pieces);
  if (rest_ && rest_->is_broken) return end_pieces();
  auto load = outlet_->take();
  if (!load) return close();
  if (load->bytes.empty()) return rest_ ? end_pieces() : void();
  const BodyEnd end = http_1_0_ ? BodyEnd::end_of_connection : BodyEnd::last_chunk;
  change(Doing::taking);
  connection_->sent = 0;
  if (std::exchange(streams_, true)) {
    connection_->out.set_piece(std::move(load->bytes), end, false);
  } else {
    keep_alive_ = keep_alive_ && !http_1_0_ && clients_->threads->keeps_alive;
    if (http_1_0_) reset_at_close(true);
    connection_->out.set_first_piece(
        *load->head, {.keep_alive = keep_alive_, .body_end = end, .date = clients_->date.now()},
        std::move(load->bytes));
  }
  write_in_turn();
}

// If nothing has gone out by now, it is an answer like others.
void HttpSession::end_pieces() {
  api::Response rest = *std::exchange(rest_, std::nullopt);
  outlet_->listen(nullptr, nullptr);
  std::exchange(outlet_, nullptr)->discard();
  if (!std::exchange(streams_, false)) return answer(std::move(rest));
  if (rest.is_broken) return close();
  change(Doing::taking);
  connection_->sent = 0;
  connection_->out.set_piece(std::move(rest.body),
                             http_1_0_ ? BodyEnd::end_of_connection : BodyEnd::last_chunk, true);
  write_in_turn();
}

// An old client takes an orderly end of the connection for that of the answer. Until all of it has
// gone out, whatever ends the connection, be it the end of this process, must not look like one.
void HttpSession::reset_at_close(bool on) {
  error_code ignored;
  connection_->stream.socket().set_option(asio::socket_base::linger(on, 0), ignored);
}

void HttpSession::answer(api::Response&& response) {
  if (doing_ == Doing::gone) return;
  end_body();
  request_memory_.release();
  if (outlet_ && outlet_->has_begun()) {
    rest_ = std::move(response);
    return send_pieces();
  }
  if (doing_ != Doing::taking) change(Doing::taking);
  keep_alive_ = keep_alive_ && clients_->threads->keeps_alive;
  const HeadOptions head{.keep_alive = keep_alive_,
                         .http_1_0 = http_1_0_,
                         .date = clients_->date.now(),
                         .common = clients_->common.of(response.common)};
  connection_->out.set(std::move(response), head, is_head_);
  connection_->sent = 0;
  write_now();
}

void HttpSession::write_in_turn() {
  deadline_ = kNever;  // It is not the client who is silent meanwhile.
  clients_->write_in_turn(shared_from_this());
}

// A short answer is gone with this, without a round of the loop: the socket nearly always has room.
void HttpSession::write_now() {
  if (doing_ != Doing::taking) return;  // It was closed while it stood in line.
  const auto out = connection_->unsent();
  error_code error;
  connection_->sent += out[1].size() == 0 ? connection_->stream.write_some(out[0], error)
                                          : connection_->stream.write_some(out, error);
  if (error && error != asio::error::would_block) return close();
  if (connection_->sent == connection_->out.head.size() + connection_->out.body.size())
    return written();
  if (!reserve(response_memory_, connection_->buffer.capacity() + connection_->out.head.size() +
                                     connection_->out.body.capacity() +
                                     (streams_ ? 2 * HttpOutlet::kMemoryBytes : 0)))
    return close();
  set_deadline(clients_->options.take_timeout);
  untaken_ = connection_->untaken();
  connection_->stream.async_wait_to_write([self = shared_from_this()](const error_code& failure) {
    if (failure || self->doing_ != Doing::taking) return self->close();
    self->write_in_turn();
  });
}

void HttpSession::written() {
  connection_->out.clear();
  if (streams_) {
    change(Doing::waiting);
    asked_at_ = clients_->loop.now();
    return send_pieces();
  }
  response_memory_.release();
  if (http_1_0_) reset_at_close(false);
  if (keep_alive_ && !clients_->stopping) return begin_request();
  linger();
}

}  // namespace lockstep::host
