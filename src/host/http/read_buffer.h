// ReadBuffer: bytes received and not yet used, in one piece, with room behind them for more.
#pragma once

#include <cstring>
#include <string_view>

#include "host/http/byte_room.h"

namespace lockstep::host {

class ReadBuffer {
 public:
  [[nodiscard]] std::string_view view() const { return {room_.data() + begin_, end_ - begin_}; }
  [[nodiscard]] bool empty() const { return begin_ == end_; }

  // Room for `size` more bytes behind view(); invalidates earlier views.
  char* prepare(std::size_t size) {
    if (begin_ > 0 && room_.size() - end_ < size) {
      std::memmove(room_.data(), room_.data() + begin_, end_ - begin_);
      end_ -= begin_;
      begin_ = 0;
    }
    room_.grow(end_ + size, end_);
    return room_.data() + end_;
  }
  // `size` of the prepared bytes were received.
  void commit(std::size_t size) { end_ += size; }
  // The first `size` bytes were used.
  void consume(std::size_t size) {
    begin_ += size;
    if (begin_ == end_) begin_ = end_ = 0;
  }
  [[nodiscard]] std::size_t capacity() const { return room_.size(); }
  // Gives its memory back if that is more than `kept`. Precondition: empty().
  void shrink(std::size_t kept) {
    if (room_.size() > kept) room_.release();
  }
  // As many leading bytes as are among `these` were used.
  void skip(std::string_view these) {
    const std::size_t first = view().find_first_not_of(these);
    consume(first == std::string_view::npos ? view().size() : first);
  }

 private:
  ByteRoom room_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
};

}  // namespace lockstep::host
