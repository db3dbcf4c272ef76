#include "host/http/known_head.h"

#include <strings.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace lockstep::host {
namespace {

constexpr std::string_view kLineEnd = "\r\n";
// What an idle connection keeps.
constexpr std::size_t kHeadBytesMax = 1024;
constexpr std::size_t kHeadersMax = std::size(api::kHeededHeaders);
// After so many, something else is new in each head of this client.
constexpr unsigned kUnusedMax = 8;

// Takes what there is of visible ASCII from the front.
std::string_view take_word(std::string_view& bytes) {
  const auto end =
      std::find_if(bytes.begin(), bytes.end(), [](char c) { return c <= ' ' || c >= 0x7f; });
  const std::string_view word(bytes.begin(), end);
  bytes.remove_prefix(word.size());
  return word;
}

bool is_called(std::string_view name, std::string_view lower) {
  return name.size() == lower.size() && ::strncasecmp(name.data(), lower.data(), name.size()) == 0;
}

// As everybody writes numbers.
bool read_length(std::string_view word, std::size_t& length) {
  const auto [end, error] = std::from_chars(word.begin(), word.end(), length);
  return error == std::errc() && end == word.end() && (word.size() == 1 || word.front() != '0');
}

}  // namespace

void KnownHead::learn(std::string_view bytes, const api::Request& parsed) {
  form_.clear();
  const std::string_view head = bytes.substr(0, bytes.size() - parsed.body.size());
  if (unused_ >= kUnusedMax || head.size() > kHeadBytesMax || parsed.headers.size() > kHeadersMax)
    return;
  ++unused_;
  method_ = parsed.method;
  headers_ = parsed.headers;
  api::Request again;
  const bool agrees = make_form(head) && fill(bytes, again) == bytes.size() &&
                      again.target == parsed.target && again.headers == parsed.headers;
  if (!agrees) form_.clear();
}

bool KnownHead::make_form(std::string_view head) {
  std::string_view rest = head;
  // The word that `rest` begins with becomes a blank; `head` is what is in no part yet.
  const auto leave = [&](Blank blank, std::size_t header) {
    form_.push_back({std::string(head.data(), rest.data()), blank, header});
    take_word(rest);
    head = rest;
  };
  rest.remove_prefix(method_.size() + 1);
  leave(Blank::target, 0);
  bool has_length = false;
  std::size_t header = 0;
  for (;;) {
    const std::size_t end = rest.find(kLineEnd);
    if (end == std::string_view::npos) return false;
    rest.remove_prefix(end + kLineEnd.size());
    if (rest == kLineEnd) break;
    // "Name: ", and so no line that continues the one before.
    std::string_view name = take_word(rest);
    if (name.empty() || name.find(':') != name.size() - 1 || !rest.starts_with(' ')) return false;
    name.remove_suffix(1);
    rest.remove_prefix(1);
    const bool is_length = is_called(name, "content-length");
    if (is_length && std::exchange(has_length, true)) return false;
    const bool is_heeded = header < headers_.size() && is_called(name, headers_[header].first);
    const bool varies =
        is_heeded && (is_called(name, "idempotency-key") || is_called(name, "x-request-id"));
    if (is_length || varies) {
      leave(is_length ? Blank::length : Blank::value, header);
      if (!rest.starts_with(kLineEnd)) return false;
    }
    if (is_heeded) ++header;
  }
  form_.push_back({.text = std::string(head)});
  return true;
}

std::size_t KnownHead::read(std::string_view bytes, api::Request& request) {
  if (form_.empty()) return 0;
  const std::size_t used = fill(bytes, request);
  if (used == 0) {
    request = {};
  } else {
    unused_ = 0;
  }
  return used;
}

std::size_t KnownHead::fill(std::string_view bytes, api::Request& request) const {
  bytes = bytes.substr(0, kBytesMax);
  std::string_view rest = bytes;
  std::size_t length = 0;
  request.headers = headers_;
  for (const Part& part : form_) {
    if (!rest.starts_with(part.text)) return 0;
    rest.remove_prefix(part.text.size());
    if (part.blank == Blank::none) break;
    const std::string_view word = take_word(rest);
    if (word.empty()) return 0;
    if (part.blank == Blank::length && !read_length(word, length)) return 0;
    if (part.blank == Blank::target) request.target += word;
    if (part.blank == Blank::value) request.headers[part.header].second = word;
  }
  if (length > rest.size() || !request.target.starts_with('/')) return 0;
  request.method += method_;
  request.body += rest.substr(0, length);
  return bytes.size() - rest.size() + length;
}

}  // namespace lockstep::host
