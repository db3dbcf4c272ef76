#include "host/http/http_parser.h"

#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/beast/core/string.hpp>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/beast/http/rfc7230.hpp>
#include <boost/version.hpp>
#include <fstream>
#include <optional>

#include "api/http/cross_site.h"
#include "base/check.h"

namespace lockstep::host {

namespace http = boost::beast::http;
using boost::beast::error_code;
using boost::beast::iequals;
using View = boost::beast::string_view;

namespace {

// A claimed length is believed up to here; further memory comes with the bytes.
constexpr std::uint64_t kReserveMax = 1u << 20;
constexpr std::uint64_t kBelievedFrom = 256u << 10;
// Of those that are kept, each of which takes many times the memory of its line.
constexpr std::size_t kHeededMax = 32;
// What is between chunks, and behind the last one, is kept until it is whole: longer lines than
// anybody needs.
constexpr std::size_t kChunkLineBytesMax = 4u << 10;
constexpr std::size_t kTrailerBytesMax = 64u << 10;
// So much of a chunked body comes at least before it ends: "0\r\n\r\n". Beast asserts that it sees
// as much when it goes on with a last chunk.
constexpr std::size_t kLastChunkBytesMin = 5;

std::string_view std_view(View text) {
  return {text.data(), text.size()};
}

// A name or address and maybe a port, as RFC 3986 spells them (3.2.2); may be empty.
bool is_host(View text) {
  static constexpr std::string_view kMarks = "-._~%!$&'()*+,;=:[]";
  return std::ranges::all_of(std_view(text), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           kMarks.contains(c);
  });
}

struct Refusal {
  unsigned status = 0;  // 0: none
  std::string_view text;
};

// Fills an api::Request without Beast's own containers in between, and refuses what Beast lets
// pass: above all a body of which others might say that it ends elsewhere (RFC 9112, 6.1 and 11.2).
class RequestParser final : public http::basic_parser<true> {
 public:
  explicit RequestParser(api::Request& filled) : request(filled) {}

  api::Request& request;
  int http_version = 11;
  bool expects_continue = false;
  Refusal refusal;
  std::uint64_t announced = 0;  // of the body, in bytes
  std::uint64_t held_max = 0;   // of it
  // Newer versions of Beast consume the last chunk's line before the trailer is complete, so fewer
  // than kLastChunkBytesMin bytes may follow. The header's limit then bounds the trailer.
  bool has_last_chunk = false;

 private:
  void refuse(unsigned status, std::string_view text, error_code& error) {
    refusal = {status, text};
    error = http::error::bad_value;
  }
  void on_request_impl(http::verb, View method, View target, int version, error_code&) override {
    http_version = version;
    request.method = std_view(method);
    request.target = std_view(target);
    // Absolute form, as proxies send it: the host part is of no interest.
    if (iequals(target.substr(0, 7), "http://") || iequals(target.substr(0, 8), "https://")) {
      request.target.erase(0, request.target.find_first_of("/?", request.target.find("//") + 2));
      if (!request.target.starts_with('/')) request.target.insert(0, 1, '/');
    }
    // What is held of it has the same limit (put()).
    if (api::may_come_in_parts(request.method, request.target)) body_limit(boost::none);
  }
  void on_field_impl(http::field field, View name, View value, error_code& error) override {
    if (is_header_done()) return;  // A trailer: no header, whatever its name.
    for (const std::string_view heeded : api::kHeededHeaders)
      if (name.size() == heeded.size() && iequals(name, heeded))
        request.headers.emplace_back(heeded, std_view(value));
    if (request.headers.size() > kHeededMax) error = http::error::header_limit;
    if (field == http::field::host) {
      ++hosts_;
      host_ = std_view(value);
      if (!is_host(value)) refuse(400, "malformed Host header", error);
    } else if (field == http::field::transfer_encoding) {
      ++codings_;
      if (!iequals(value, "chunked")) refuse(501, "unsupported transfer encoding", error);
    } else if (field == http::field::origin) {
      origin_ = std_view(value);
    } else if (iequals(name, "sec-fetch-site")) {
      fetch_site_ = std_view(value);
    } else if (field == http::field::upgrade) {
      // libSQL's clients try this for ws: and libsql: URLs. Other upgrades are optional offers.
      if (http::token_list(value).exists("websocket"))
        refuse(400, "WebSocket is not supported; connect with an http: or https: URL", error);
    } else if (field == http::field::expect) {
      if (!iequals(value, "100-continue")) refuse(417, "unsupported expectation", error);
      expects_continue = http_version >= 11;
    }
  }
  void on_body_init_impl(const boost::optional<std::uint64_t>& length, error_code&) override {
    announced = length.value_or(0);
    request.body.reserve(std::min(announced, kReserveMax));
  }
  std::size_t on_body_impl(View bytes, error_code&) override { return take(bytes, announced); }
  std::size_t on_chunk_body_impl(std::uint64_t, View bytes, error_code&) override {
    return take(bytes, held_max);
  }
  // Who has sent this much means the rest, up to `most`. A body that grew by being copied would
  // hold up everybody, and pages that are not written take addresses only.
  std::size_t take(View bytes, std::uint64_t most) {
    const std::size_t size = request.body.size();
    const bool is_believed = size >= kBelievedFrom && (most <= 4 * size || addresses_are_free());
    if (is_believed && api::comes_in_parts(request))
      request.body.reserve(std::min(most, kFirstPartBytes + kReserveMax));
    else if (is_believed && most <= held_max)
      request.body.reserve(most);
    request.body.append(bytes.data(), bytes.size());
    return bytes.size();
  }
  static bool addresses_are_free() {
    static const bool are_free = [] {
      constexpr int kNeverOvercommit = 2;
      int policy = 0;
      std::ifstream("/proc/sys/vm/overcommit_memory") >> policy;
      return policy != kNeverOvercommit &&
             std::ranges::all_of(std::array{RLIMIT_AS, RLIMIT_DATA}, [](auto which) {
               rlimit limit{};
               return ::getrlimit(which, &limit) == 0 && limit.rlim_cur == RLIM_INFINITY;
             });
    }();
    return are_free;
  }
  void on_header_impl(error_code& error) override {
    if (api::is_foreign_origin(origin_, fetch_site_, host_))
      request.headers.emplace_back(api::kForeignOriginHeader, origin_);
    if (hosts_ > 1) return refuse(400, "more than one Host header", error);
    if (hosts_ == 0 && http_version >= 11) return refuse(400, "missing Host header", error);
    if (codings_ > 0 && http_version < 11)
      return refuse(400, "HTTP/1.0 does not support Transfer-Encoding", error);
    if (codings_ != (chunked() ? 1u : 0u)) refuse(501, "unsupported transfer encoding", error);
  }
  void on_chunk_header_impl(std::uint64_t size, View, error_code&) override {
    has_last_chunk = size == 0;
  }
#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(http::field, View, View, error_code&) override {}
#endif
  void on_response_impl(int, View, int, error_code&) override {}
  void on_finish_impl(error_code&) override {}

  std::string host_, origin_, fetch_site_;
  unsigned hosts_ = 0;
  unsigned codings_ = 0;
};

}  // namespace

struct HttpParser::Impl {
  HttpLimits limits;
  std::optional<api::Request> request;
  std::optional<RequestParser> parser;  // Empty until the first bytes of a request arrive.
  error_code error;

  std::size_t begin(std::string_view bytes);
  std::size_t parse(std::string_view bytes);
  void bound_unused(std::string_view bytes);
};

HttpParser::HttpParser(HttpLimits limits) : impl_(std::make_unique<Impl>()) {
  impl_->limits = limits;
  reset();
}
HttpParser::~HttpParser() = default;

void HttpParser::reset() {
  impl_->parser.reset();
  impl_->request.emplace();  // An assignment would keep the room of a long body.
  impl_->error = {};
}

std::size_t HttpParser::put(std::string_view bytes) {
  CHECK(state() == State::header || state() == State::body);
  return impl_->parser ? impl_->parse(bytes) : impl_->begin(bytes);
}

std::size_t HttpParser::Impl::begin(std::string_view bytes) {
  parser.emplace(*request);
  parser->eager(true);
  parser->header_limit(limits.header_bytes_max);
  parser->body_limit(limits.body_bytes_max);
  parser->held_max = limits.body_bytes_max;
  return parse(bytes);
}

std::size_t HttpParser::Impl::parse(std::string_view bytes) {
  const std::size_t size = bytes.size();
  const auto in_chunks = [this] {
    return parser->is_header_done() && parser->chunked() && !parser->has_last_chunk;
  };
  while (!bytes.empty() && !parser->is_done() && !error) {
    if (in_chunks() && bytes.size() < kLastChunkBytesMin) break;
    bytes.remove_prefix(parser->put(boost::asio::buffer(bytes.data(), bytes.size()), error));
  }
  if (error == http::error::need_more) error = {};
  if (request->body.size() > parser->held_max) error = http::error::body_limit;
  if (!error && in_chunks() && bytes.size() > kChunkLineBytesMax) bound_unused(bytes);
  return size - bytes.size();
}

// `bytes`: all behind the last whole chunk.
void HttpParser::Impl::bound_unused(std::string_view bytes) {
  // The first line break may be that of the chunk before.
  if (bytes.find("\r\n", 2) == std::string_view::npos) {
    error = http::error::bad_chunk;
  } else if (bytes.size() > kTrailerBytesMax) {
    error = http::error::header_limit;
  }
}

HttpParser::State HttpParser::state() const {
  if (impl_->error) return State::refused;
  if (!impl_->parser) return State::header;
  if (impl_->parser->is_done()) return State::done;
  return impl_->parser->is_header_done() ? State::body : State::header;
}

api::Request& HttpParser::request() {
  return *impl_->request;
}
bool HttpParser::keep_alive() const {
  return impl_->parser->keep_alive();
}
bool HttpParser::http_1_0() const {
  return impl_->parser->http_version < 11;
}
bool HttpParser::expects_continue() const {
  return impl_->parser->expects_continue;
}

unsigned HttpParser::refusal_status() const {
  if (impl_->parser->refusal.status != 0) return impl_->parser->refusal.status;
  if (impl_->error == http::error::body_limit) return 413;
  if (impl_->error == http::error::header_limit) return 431;
  return 400;
}
std::string HttpParser::refusal_text() const {
  if (impl_->parser->refusal.status != 0) return std::string(impl_->parser->refusal.text);
  if (impl_->error == http::error::body_limit)
    return "request body too large: the limit is " +
           std::to_string(impl_->limits.body_bytes_max >> 20) + " MiB";
  if (impl_->error == http::error::header_limit) return "request header too large";
  return "malformed HTTP request: " + impl_->error.message();
}

}  // namespace lockstep::host
