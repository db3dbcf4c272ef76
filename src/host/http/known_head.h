// KnownHead: a client sends nearly the same head with each request of a connection. One that the
// parser has accepted is kept as a form with blanks: the target, the length of the body, and the
// values of headers that name one request. A request that is that form, byte for byte, with plain
// words in the blanks, need not be parsed again. All else is the parser's; nothing is refused here.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/handler.h"

namespace lockstep::host {

class KnownHead {
 public:
  // No longer request is read by it, so that a limit of at least this holds for all of them.
  static constexpr std::size_t kBytesMax = 4096;

  // `bytes`: a whole request of HTTP/1.1, without chunks or expectations, that keeps its connection
  // alive; `parsed`: what the parser has made of it. The form before is forgotten.
  void learn(std::string_view bytes, const api::Request& parsed);
  // If `bytes` begin with a whole request of that form: its length, and it is in `request`, which
  // was empty. Else 0, and that is empty still.
  std::size_t read(std::string_view bytes, api::Request& request);

 private:
  enum class Blank : std::uint8_t { target, length, value, none };
  struct Part {
    std::string text;
    Blank blank = Blank::none;  // behind it
    std::size_t header = 0;     // of headers_, whose value that is
  };
  bool make_form(std::string_view head);
  std::size_t fill(std::string_view bytes, api::Request& request) const;

  std::vector<Part> form_;  // empty: none
  std::string method_;
  api::Headers headers_;
  unsigned unused_ = 0;  // forms in a row that no request had
};

}  // namespace lockstep::host
