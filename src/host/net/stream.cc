#include "host/net/stream.h"

#include <unistd.h>

#include <span>

namespace lockstep::host {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

void Stream::assign(int fd, bool v6, std::unique_ptr<tls::Channel> channel) {
  error_code ignored;
  is_v6_ = v6;
  socket_.assign(v6 ? tcp::v6() : tcp::v4(), fd, ignored);
  if (!socket_.is_open()) {
    ::close(fd);
    return;
  }
  socket_.non_blocking(true, ignored);
  channel_ = std::move(channel);
}

void Stream::move_to(asio::io_context& io) {
  error_code error;
  const int fd = socket_.release(error);
  socket_ = TcpSocket(io);
  if (!error) assign(fd, is_v6_, std::move(channel_));
}

// Closed while an operation waited for it: its number may be another connection's by now.
bool Stream::is_gone(error_code& error) const {
  if (socket_.is_open()) return false;
  error = asio::error::operation_aborted;
  return true;
}

std::size_t Stream::read_now(asio::mutable_buffer room, error_code& error) {
  if (is_gone(error)) return 0;
  return judge(channel_->read({static_cast<char*>(room.data()), room.size()}), error);
}

std::size_t Stream::write_now(std::string_view bytes, error_code& error) {
  if (is_gone(error)) return 0;
  return judge(channel_->write(bytes), error);
}

std::size_t Stream::judge(tls::Channel::Progress progress, error_code& error) {
  using State = tls::Channel::State;
  switch (progress.state) {
    case State::done:
      error = {};
      waits_to_write_ = true;
      break;
    case State::wants_read:
    case State::wants_write:
      waits_to_write_ = progress.state == State::wants_write;
      error = asio::error::would_block;
      break;
    case State::ended:
      error = asio::error::eof;
      break;
    case State::failed:
      error = asio::error::connection_aborted;
      break;
  }
  return progress.bytes;
}

void Stream::end_writing(error_code& error) {
  take_leave();
  socket_.shutdown(TcpSocket::shutdown_send, error);
}

void Stream::close() {
  error_code ignored;
  socket_.close(ignored);
}

}  // namespace lockstep::host
