#include "client/answer_parser.h"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/version.hpp>
#include <limits>
#include <optional>

#include "base/check.h"

namespace lockstep::client {

namespace http = boost::beast::http;
using boost::beast::error_code;
using View = boost::beast::string_view;

namespace {

// Of a body that is kept. Whoever expects more takes it by a Receiver.
constexpr std::size_t kKeptBytesMax = 256u << 20;
constexpr std::uint32_t kHeaderBytesMax = 1u << 20;
constexpr std::size_t kUsualHeaders = 12;
// So much of a chunked body comes at least before it ends: "0\r\n\r\n". Beast asserts that it sees
// as much when it goes on with a last chunk.
constexpr std::size_t kLastChunkBytesMin = 5;

std::string_view std_view(View text) {
  return {text.data(), text.size()};
}

class Parser final : public http::basic_parser<false> {
 public:
  explicit Parser(const Receiver& receiver) : receiver_(receiver) {
    header_limit(kHeaderBytesMax);
    body_limit(std::numeric_limits<std::uint64_t>::max());
    eager(true);
  }

  Answer answer;
  std::optional<Error> refusal;  // why `error_code` says body_limit
  // Newer versions of Beast consume the last chunk's line before the trailer is complete, so fewer
  // than kLastChunkBytesMin bytes may follow.
  bool has_last_chunk = false;

 private:
  void on_response_impl(int status, View, int, error_code&) override {
    answer.status = static_cast<unsigned>(status);
    answer.headers.reserve(kUsualHeaders);
  }
  void on_field_impl(http::field, View name, View value, error_code&) override {
    std::string lower(name.data(), name.size());
    for (char& c : lower)
      if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    answer.headers.emplace_back(std::move(lower), std_view(value));
  }
#if BOOST_VERSION >= 109000
  // Earlier versions of Beast pass these fields to on_field_impl() themselves.
  void on_trailer_field_impl(http::field field, View name, View value, error_code& error) override {
    on_field_impl(field, name, value, error);
  }
#endif
  void on_body_init_impl(const boost::optional<std::uint64_t>& length, error_code&) override {
    answer.announced = length.value_or(0);
  }
  std::size_t on_body_impl(View bytes, error_code& error) override {
    return take(std_view(bytes), error);
  }
  std::size_t on_chunk_body_impl(std::uint64_t, View bytes, error_code& error) override {
    return take(std_view(bytes), error);
  }
  void on_header_impl(error_code&) override {}
  void on_chunk_header_impl(std::uint64_t size, View, error_code&) override {
    has_last_chunk = size == 0;
  }
  void on_request_impl(http::verb, View, View, int, error_code&) override {}
  void on_finish_impl(error_code&) override {}

  std::size_t take(std::string_view piece, error_code& error) {
    Status taken;
    if (receiver_ && answer.status == 200) {
      taken = receiver_(answer, piece);
    } else if (piece.size() > kKeptBytesMax - answer.body.size()) {
      taken = fail(Errc::unknown, "the response is too large");
    } else {
      answer.body += piece;
    }
    if (!taken) {
      refusal = std::move(taken).error();
      error = http::error::body_limit;
    }
    return piece.size();
  }

  const Receiver& receiver_;
};

}  // namespace

struct AnswerParser::Impl {
  const Receiver& receiver;
  std::optional<Parser> parser;
  std::string rest;  // what the parser could not use yet

  Status judge(const error_code& error) {
    if (parser->refusal) return std::unexpected(*parser->refusal);
    if (!error || error == http::error::need_more) return {};
    if (error == http::error::partial_message || error == http::error::end_of_stream)
      return fail(Errc::unknown, "the server closed the connection");
    return fail(Errc::unknown, "the server does not speak HTTP (" + error.message() + ")");
  }
};

AnswerParser::AnswerParser(const Receiver& receiver)
    : impl_(std::make_unique<Impl>(Impl{receiver, std::nullopt, {}})) {
  impl_->parser.emplace(receiver);
}
AnswerParser::~AnswerParser() = default;

Status AnswerParser::put(std::string_view bytes) {
  CHECK(!done());
  // Beast leaves what it cannot use yet, and wants it again with more behind it.
  if (!impl_->rest.empty()) bytes = impl_->rest += bytes;
  error_code error;
  while (!bytes.empty() && !error) {
    Parser& parser = *impl_->parser;
    const bool in_chunks = parser.is_header_done() && parser.chunked() && !parser.has_last_chunk;
    if (in_chunks && bytes.size() < kLastChunkBytesMin) break;
    bytes.remove_prefix(parser.put(boost::asio::buffer(bytes.data(), bytes.size()), error));
    if (!parser.is_done()) continue;
    // 1xx: the answer proper is still to come.
    if (parser.answer.status >= 200 || parser.refusal) break;
    impl_->parser.emplace(impl_->receiver);
  }
  TRY(impl_->judge(error));
  impl_->rest = std::string(bytes);
  return {};
}

Status AnswerParser::end() {
  error_code error;
  // Beast does not take an end before anything else.
  if (impl_->parser->got_some()) impl_->parser->put_eof(error);
  TRY(impl_->judge(error));
  if (!done()) return fail(Errc::unknown, "the server closed the connection");
  return {};
}

bool AnswerParser::done() const {
  return impl_->parser->is_done();
}
bool AnswerParser::keeps_alive() const {
  // Bytes behind the answer are nobody's.
  return done() && impl_->rest.empty() && impl_->parser->keep_alive();
}
Answer& AnswerParser::answer() {
  return impl_->parser->answer;
}

}  // namespace lockstep::client
