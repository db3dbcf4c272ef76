// Stream: a TCP connection on the strand, plain or through TLS, which whoever reads and writes need
// not know. It meets Asio's AsyncReadStream and AsyncWriteStream; the socket itself is there for
// its options and for waiting. TLS handshakes happen elsewhere (handshakes.h).
#pragma once

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "tls/channel.h"

namespace lockstep::host {

// With the executor's own type: the usual one is erased, which costs every operation something.
using TcpSocket =
    boost::asio::basic_stream_socket<boost::asio::ip::tcp, boost::asio::io_context::executor_type>;

class Stream {
 public:
  using executor_type = TcpSocket::executor_type;

  explicit Stream(boost::asio::io_context& io) : socket_(io) {}
  // Takes over a connected, non-blocking socket, and TLS on it if there is some. Closed if that
  // fails.
  void assign(int fd, bool v6, std::unique_ptr<tls::Channel> channel);

  // Continues on another io_context. No operation may be pending. Closed if that fails.
  void move_to(boost::asio::io_context& io);

  [[nodiscard]] executor_type get_executor() { return socket_.get_executor(); }
  [[nodiscard]] TcpSocket& socket() { return socket_; }
  [[nodiscard]] const TcpSocket& socket() const { return socket_; }
  [[nodiscard]] bool is_secure() const { return channel_ != nullptr; }
  // Why TLS has failed; "": it has not.
  [[nodiscard]] std::string trouble() const { return channel_ ? channel_->trouble() : ""; }

  // Calls `handler(error, size)` with at least one byte or an error, never inside this call.
  template <class Buffer, class Handler>
  void async_read_some(const Buffer& room, Handler&& handler) {
    if (!channel_) return socket_.async_read_some(room, std::forward<Handler>(handler));
    const boost::asio::mutable_buffer first = *boost::asio::buffer_sequence_begin(room);
    move_later([this, first](boost::system::error_code& error) { return read_now(first, error); },
               std::forward<Handler>(handler));
  }
  template <class Buffers, class Handler>
  void async_write_some(const Buffers& bytes, Handler&& handler) {
    if (!channel_) return socket_.async_write_some(bytes, std::forward<Handler>(handler));
    move_later([this, bytes](boost::system::error_code& error) { return write_some(bytes, error); },
               std::forward<Handler>(handler));
  }
  // As much as there is room for; would_block if there is none for any.
  template <class Buffers>
  std::size_t write_some(const Buffers& bytes, boost::system::error_code& error) {
    if (!channel_) return socket_.write_some(bytes, error);
    std::size_t written = 0;
    std::string joined;
    error = {};
    while (true) {
      const std::string_view next = next_record(bytes, written, joined);
      if (next.empty()) return written;
      const std::size_t size = write_now(next, error);
      written += size;
      if (size > 0) continue;
      if (written > 0) error = {};
      return written;
    }
  }

  // After write_some() has left something: calls `handler(error)` when it is worth going on. Over
  // TLS that may be when something has come: who has sent half a message of TLS's own must send the
  // rest before he is written to.
  template <class Handler>
  void async_wait_to_write(Handler&& handler) {
    socket_.async_wait(!channel_ || waits_to_write_ ? TcpSocket::wait_write : TcpSocket::wait_read,
                       std::forward<Handler>(handler));
  }

  // The other side learns that no more comes; it may go on.
  void end_writing(boost::system::error_code& error);
  // Over TLS an end that nobody has announced looks like a cut, and is meant to: close() alone is
  // one. This announces it, where nothing is owed to the other side.
  void take_leave() {
    if (channel_) channel_->end();
  }
  void close();

 private:
  // `move` does now what it can; until it has moved something, it is called again whenever the
  // socket is ready for it.
  template <class Move, class Handler>
  void move_later(Move move, Handler&& handler) {
    boost::system::error_code error;
    const std::size_t size = move(error);
    if (error != boost::asio::error::would_block) {
      boost::asio::post(get_executor(), [handler = std::forward<Handler>(handler), error,
                                         size]() mutable { handler(error, size); });
      return;
    }
    socket_.async_wait(waits_to_write_ ? TcpSocket::wait_write : TcpSocket::wait_read,
                       [this, move, handler = std::forward<Handler>(handler)](
                           const boost::system::error_code& failure) mutable {
                         if (failure) return handler(failure, 0);
                         boost::system::error_code again;
                         const std::size_t moved = move(again);
                         if (again != boost::asio::error::would_block) return handler(again, moved);
                         move_later(std::move(move), std::move(handler));
                       });
  }

  // Up to a record's worth of what lies behind the first `skip` bytes, in one piece: where it lies,
  // or in `joined`.
  template <class Buffers>
  static std::string_view next_record(const Buffers& bytes, std::size_t skip, std::string& joined) {
    joined.clear();
    for (auto it = boost::asio::buffer_sequence_begin(bytes);
         it != boost::asio::buffer_sequence_end(bytes); ++it) {
      const boost::asio::const_buffer each(*it);
      const std::size_t skipped = std::min(skip, each.size());
      skip -= skipped;
      std::string_view rest(static_cast<const char*>(each.data()) + skipped, each.size() - skipped);
      if (joined.empty() && rest.size() >= kRecordBytes) return rest.substr(0, kRecordBytes);
      joined.append(rest.substr(0, kRecordBytes - joined.size()));
      if (joined.size() == kRecordBytes) break;
    }
    return joined;
  }
  bool is_gone(boost::system::error_code& error) const;
  std::size_t read_now(boost::asio::mutable_buffer room, boost::system::error_code& error);
  std::size_t write_now(std::string_view bytes, boost::system::error_code& error);
  std::size_t judge(tls::Channel::Progress progress, boost::system::error_code& error);

  static constexpr std::size_t kRecordBytes = 16u << 10;  // RFC 8446, 5.1

  TcpSocket socket_;
  std::unique_ptr<tls::Channel> channel_;  // null: plain
  bool is_v6_ = false;
  bool waits_to_write_ = false;  // what the channel's last call waits for; else to read
};

}  // namespace lockstep::host
