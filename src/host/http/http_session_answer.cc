// How an HttpSession gives its client the answer: whole, or in pieces as they are made.
#include <boost/asio/buffer.hpp>
#include <utility>

#include "host/http/http_connection.h"
#include "host/http/http_session.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

namespace asio = boost::asio;
using boost::system::error_code;

void HttpSession::set_fed(bool is_fed) {
  if (std::exchange(is_fed_, is_fed) != is_fed) clients_->count_stream(is_fed);
}

// Pieces of a long answer have come, and the client has taken those before.
void HttpSession::send_pieces() {
  HttpOutlet::Load load = outlet_->take();
  if (load.bytes.empty()) return;  // They went with those before.
  const BodyEnd end = http_1_0_ ? BodyEnd::end_of_connection : BodyEnd::last_chunk;
  change(Doing::taking);
  connection_->sent = 0;
  if (streams_) {
    connection_->out.set_piece(std::move(load.bytes), end, false);
  } else {
    keep_alive_ = keep_alive_ && !http_1_0_ && !clients_->stopping;
    if (http_1_0_) reset_at_close(true);
    streams_ = true;
    set_fed(!rest_);
    hold(held_ + HttpClients::kStreamBytes);
    connection_->out.set_first_piece(
        *load.head, {.keep_alive = keep_alive_, .body_end = end, .date = clients_->date.now()},
        std::move(load.bytes));
  }
  write_in_turn();
}

// If nothing has gone out by now, it is an answer like others.
void HttpSession::end_pieces(api::Response rest) {
  HttpOutlet::Load load = outlet_->take();
  outlet_.reset();
  if (!streams_) {
    if (!rest.is_broken) rest.body.insert(0, load.bytes);
    return answer(std::move(rest));
  }
  if (rest.is_broken) return close();
  streams_ = false;
  change(Doing::taking);
  connection_->sent = 0;
  load.bytes += rest.body;
  connection_->out.set_piece(std::move(load.bytes),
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
  set_fed(false);
  if (outlet_ && outlet_->has_begun()) {
    if (doing_ == Doing::waiting) return end_pieces(std::move(response));
    rest_ = std::move(response);
    return;
  }
  if (doing_ != Doing::taking) change(Doing::taking);
  keep_alive_ = keep_alive_ && !clients_->stopping;
  const HeadOptions head{.keep_alive = keep_alive_,
                         .http_1_0 = http_1_0_,
                         .date = clients_->date.now(),
                         .common = clients_->common.of(response.common)};
  connection_->out.set(std::move(response), head, is_head_);
  hold(connection_->buffer.capacity() + connection_->out.head.size() +
       connection_->out.body.capacity());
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
  connection_->sent += out[1].size() == 0
                           ? connection_->stream.write_some(asio::const_buffers_1(out[0]), error)
                           : connection_->stream.write_some(out, error);
  if (error && error != asio::error::would_block) return close();
  if (connection_->sent == connection_->out.head.size() + connection_->out.body.size())
    return written();
  clients_->make_room();
  if (doing_ != Doing::taking) return;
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
    if (rest_) return end_pieces(*std::exchange(rest_, std::nullopt));
    return send_pieces();
  }
  if (http_1_0_) reset_at_close(false);
  if (keep_alive_ && !clients_->stopping) return begin_request();
  linger();
}

}  // namespace lockstep::host
