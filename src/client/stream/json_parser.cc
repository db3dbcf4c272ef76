#include "client/stream/json_parser.h"

#include <boost/json/basic_parser_impl.hpp>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>

namespace lockstep::client {
namespace {

// Boost.JSON prescribes the names of these members.
class SinkHandler {
 public:
  using Ec = boost::system::error_code;
  using Text = boost::json::string_view;
  // NOLINTBEGIN(readability-identifier-naming)
  static constexpr std::size_t max_object_size = std::numeric_limits<std::size_t>::max();
  static constexpr std::size_t max_array_size = max_object_size;
  static constexpr std::size_t max_key_size = max_object_size;
  static constexpr std::size_t max_string_size = max_object_size;
  // NOLINTEND(readability-identifier-naming)

  explicit SinkHandler(JsonSink& sink) : sink_(sink) {}

  static bool on_document_begin(Ec&) { return true; }
  static bool on_document_end(Ec&) { return true; }
  static bool on_comment_part(Text, Ec&) { return true; }
  static bool on_comment(Text, Ec&) { return true; }
  bool on_object_begin(Ec&) { return open(Json::Kind::object); }
  bool on_object_end(std::size_t, Ec&) { return close(); }
  bool on_array_begin(Ec&) { return open(Json::Kind::array); }
  bool on_array_end(std::size_t, Ec&) { return close(); }
  bool on_key_part(Text part, std::size_t, Ec&) {
    key_ += view_of(part);
    return true;
  }
  bool on_key(Text part, std::size_t, Ec&) {
    sink_.key(key_.empty() ? view_of(part) : key_.append(view_of(part)));
    key_.clear();
    return true;
  }
  bool on_string_part(Text part, std::size_t, Ec&) { return more(Json::Kind::string, part); }
  bool on_string(Text part, std::size_t, Ec&) { return last(Json::Kind::string, part); }
  bool on_number_part(Text part, Ec&) { return more(Json::Kind::number, part); }
  bool on_int64(std::int64_t, Text part, Ec&) { return last(Json::Kind::number, part); }
  bool on_uint64(std::uint64_t, Text part, Ec&) { return last(Json::Kind::number, part); }
  bool on_double(double, Text part, Ec&) { return last(Json::Kind::number, part); }
  bool on_bool(bool value, Ec&) { return last(Json::Kind::boolean, value ? "true" : "false"); }
  bool on_null(Ec&) { return last(Json::Kind::null, {}); }

 private:
  static std::string_view view_of(Text text) { return {text.data(), text.size()}; }
  bool open(Json::Kind kind) {
    sink_.open(kind);
    return true;
  }
  bool close() {
    sink_.close();
    return true;
  }
  bool more(Json::Kind kind, Text part) {
    sink_.scalar(kind, view_of(part), false);
    return true;
  }
  bool last(Json::Kind kind, Text part) {
    sink_.scalar(kind, view_of(part), true);
    return true;
  }

  JsonSink& sink_;
  std::string key_;  // The earlier parts of the key that is being read.
};

}  // namespace

struct JsonParser::Impl {
  explicit Impl(JsonSink& sink) : parser(boost::json::parse_options{}, sink) {}
  boost::json::basic_parser<SinkHandler> parser;
};

JsonParser::JsonParser(JsonSink& sink) : impl_(std::make_unique<Impl>(sink)) {}
JsonParser::~JsonParser() = default;

Status JsonParser::put(std::string_view bytes) {
  boost::system::error_code error;
  const std::size_t used = impl_->parser.write_some(true, bytes.data(), bytes.size(), error);
  if (error) return fail(Errc::invalid, "the response is not valid JSON: " + error.message());
  const bool only_space = bytes.find_first_not_of(" \t\r\n", used) == std::string_view::npos;
  if (!only_space) return fail(Errc::invalid, "the response has extra data after its JSON value");
  return {};
}

Status JsonParser::finish() {
  boost::system::error_code error;
  impl_->parser.write_some(false, "", 0, error);
  if (error) return fail(Errc::invalid, "the response is not valid JSON: " + error.message());
  impl_->parser.reset();
  return {};
}

}  // namespace lockstep::client
