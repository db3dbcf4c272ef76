// The bytes of HTTP/1.1 answers. Pure; the server's answers are built here so that they can be
// tested without a socket.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "api/handler.h"

namespace lockstep::host {

// How a client knows where the body ends. An old one knows no chunks.
enum class BodyEnd : unsigned char { content_length, last_chunk, end_of_connection };

struct HeadOptions {
  bool keep_alive = true;
  bool http_1_0 = false;  // an old client must be told of keep-alive
  BodyEnd body_end = BodyEnd::content_length;
  std::string_view date;  // an IMF-fixdate
  // The lines of Response::common, if they are at hand (CommonLines).
  std::string_view common = {};
};

// Appends status line and headers, up to and with the empty line. Headers with line breaks in them
// (which would forge others) are left out.
void append_response_head(std::string& out, const api::Response& response,
                          const HeadOptions& options);
// The bytes of a response: `head`, then `body`, which is empty if it was small enough to be joined
// to the head.
struct ResponseBytes {
  std::string head;
  std::string body;
  // Gives the memory of the body back.
  void clear();
  // `head_only`: the answer to HEAD, which has the length of the body but not the body.
  void set(api::Response&& response, const HeadOptions& options, bool head_only);

  // A body that comes in pieces instead, the first one with the head. None but the last is empty.
  void set_first_piece(const api::Response& response, const HeadOptions& options,
                       std::string piece);
  void set_piece(std::string piece, BodyEnd end, bool last);
};
// "Tue, 15 Nov 1994 08:12:31 GMT".
std::string http_date(std::int64_t unix_seconds);
// The present one, written anew once a second.
class DateLine {
 public:
  // Valid until the next call.
  std::string_view now();

 private:
  std::string text_;
  std::int64_t second_ = 0;
};
// The lines of the headers that responses have in common, written anew only when those are others.
class CommonLines {
 public:
  // Valid until the next call.
  std::string_view of(const std::shared_ptr<const api::Headers>& headers);

 private:
  std::shared_ptr<const api::Headers> headers_;
  std::string lines_;
};
std::string_view reason_phrase(unsigned status);

}  // namespace lockstep::host
