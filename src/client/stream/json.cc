#include "client/stream/json.h"

#include <algorithm>
#include <boost/json/basic_parser_impl.hpp>
#include <utility>

namespace lockstep::client {

namespace json = boost::json;
using Ec = boost::system::error_code;

const Json* Json::find(std::string_view key) const {
  const auto at = std::ranges::find(keys, key);
  return at == keys.end() ? nullptr : &items[static_cast<std::size_t>(at - keys.begin())];
}

std::string_view Json::text_of(std::string_view key) const {
  const Json* member = find(key);
  return member == nullptr ? std::string_view() : member->text;
}

std::string to_text(const Json& value) {
  std::string out;
  switch (value.kind) {
    case Json::Kind::null:
      return "null";
    case Json::Kind::boolean:
    case Json::Kind::number:
      return value.text;
    case Json::Kind::string:
      return json_string(value.text);
    case Json::Kind::array:
    case Json::Kind::object:
      break;
  }
  const bool object = value.kind == Json::Kind::object;
  for (std::size_t i = 0; i < value.items.size(); ++i) {
    if (i > 0) out += ',';
    if (object) out += json_string(value.keys[i]) + ':';
    out += to_text(value.items[i]);
  }
  return object ? '{' + out + '}' : '[' + out + ']';
}

// Builds the tree from the parser's events. `open_` are the containers around the present place.
class JsonReader::Handler {
 public:
  static constexpr std::size_t max_object_size = static_cast<std::size_t>(-1);
  static constexpr std::size_t max_array_size = static_cast<std::size_t>(-1);
  static constexpr std::size_t max_key_size = static_cast<std::size_t>(-1);
  static constexpr std::size_t max_string_size = static_cast<std::size_t>(-1);

  Handler(Sink* sink, std::optional<std::string> sink_key, Taker taker)
      : sink_(sink), sink_key_(std::move(sink_key)), taker_(std::move(taker)) {}
  Json root;

  bool on_document_begin(Ec&) { return true; }
  bool on_document_end(Ec&) { return true; }
  bool on_object_begin(Ec&) { return open(Json::Kind::object); }
  bool on_object_end(std::size_t, Ec&) { return close(); }
  bool on_array_begin(Ec&) { return open(Json::Kind::array); }
  bool on_array_end(std::size_t, Ec&) { return close(); }
  bool on_key_part(json::string_view part, std::size_t, Ec&) { return more(part); }
  bool on_key(json::string_view part, std::size_t, Ec&) {
    if (sink_depth_) {
      sink_->key(text_.empty() ? view_of(part) : text_.append(view_of(part)), *sink_depth_);
      text_.clear();
      return true;
    }
    more(part);
    open_.back().key = std::exchange(text_, {});
    return true;
  }
  bool on_string_part(json::string_view part, std::size_t, Ec&) {
    return sink_depth_ ? scalar(Json::Kind::string, part) : more(part);
  }
  bool on_string(json::string_view part, std::size_t, Ec&) {
    return scalar(Json::Kind::string, part);
  }
  bool on_number_part(json::string_view part, Ec&) {
    return sink_depth_ ? number(part) : more(part);
  }
  bool on_int64(std::int64_t, json::string_view part, Ec&) { return number(part); }
  bool on_uint64(std::uint64_t, json::string_view part, Ec&) { return number(part); }
  bool on_double(double, json::string_view part, Ec&) { return number(part); }
  bool on_bool(bool value, Ec&) { return scalar(Json::Kind::boolean, value ? "true" : "false"); }
  bool on_null(Ec&) { return scalar(Json::Kind::null, {}); }
  bool on_comment_part(json::string_view, Ec&) { return true; }
  bool on_comment(json::string_view, Ec&) { return true; }

 private:
  struct Open {
    Json value;
    std::string key;  // of the member that is being read
  };

  static std::string_view view_of(json::string_view text) { return {text.data(), text.size()}; }
  bool more(json::string_view part) {
    text_.append(part.data(), part.size());
    return true;
  }
  bool number(json::string_view part) { return scalar(Json::Kind::number, part); }
  bool scalar(Json::Kind kind, json::string_view rest) {
    if (sink_depth_) {
      sink_->scalar(kind, view_of(rest), *sink_depth_);
      return true;
    }
    more(rest);
    Json value;
    value.kind = kind;
    value.text = std::exchange(text_, {});
    return complete(std::move(value));
  }
  bool open(Json::Kind kind) {
    if (sink_depth_) {
      sink_->open(kind, (*sink_depth_)++);
      return true;
    }
    const bool has_sink_key = open_.empty() ? !sink_key_ : open_.back().key == sink_key_;
    if (sink_ != nullptr && kind == Json::Kind::array && has_sink_key) sink_depth_ = 0;
    open_.emplace_back().value.kind = kind;
    return true;
  }
  bool close() {
    if (sink_depth_ && *sink_depth_ > 0) {
      sink_->close(--*sink_depth_);
      return true;
    }
    sink_depth_.reset();
    Json value = std::move(open_.back().value);
    open_.pop_back();
    if (taker_ && !open_.empty()) {
      Place place{{}, open_.back().value};
      for (const Open& each : open_) place.path.emplace_back(each.key);
      if (taker_(place, value)) return true;
    }
    return complete(std::move(value));
  }
  bool complete(Json value) {
    if (open_.empty()) {
      root = std::move(value);
      return true;
    }
    Open& around = open_.back();
    if (around.value.kind == Json::Kind::object) around.value.keys.push_back(around.key);
    around.value.items.push_back(std::move(value));
    return true;
  }

  Sink* sink_;
  std::optional<std::string> sink_key_;
  std::optional<std::size_t> sink_depth_;  // It has a value inside an array that goes to the sink.
  Taker taker_;
  std::vector<Open> open_;
  std::string text_;  // of the scalar or key that is being read
};

struct JsonReader::Impl {
  Impl(Sink* sink, std::optional<std::string> key, Taker taker)
      : parser(json::parse_options{}, sink, std::move(key), std::move(taker)) {}
  json::basic_parser<Handler> parser;
};

JsonReader::JsonReader(Taker taker)
    : impl_(std::make_unique<Impl>(nullptr, std::nullopt, std::move(taker))) {}
JsonReader::JsonReader(Sink& sink, std::optional<std::string> key, Taker taker)
    : impl_(std::make_unique<Impl>(&sink, std::move(key), std::move(taker))) {}
JsonReader::~JsonReader() = default;

Status JsonReader::put(std::string_view bytes) {
  Ec error;
  const std::size_t used = impl_->parser.write_some(true, bytes.data(), bytes.size(), error);
  if (error) return fail(Errc::invalid, "the response is not valid JSON: " + error.message());
  const bool only_space = bytes.find_first_not_of(" \t\r\n", used) == std::string_view::npos;
  if (!only_space) return fail(Errc::invalid, "the response has extra data after its JSON value");
  return {};
}

Result<Json> JsonReader::finish() {
  Ec error;
  impl_->parser.write_some(false, "", 0, error);
  if (error) return fail(Errc::invalid, "the response is not valid JSON: " + error.message());
  return std::move(impl_->parser.handler().root);
}

Result<Json> parse_json(std::string_view text) {
  JsonReader reader;
  TRY(reader.put(text));
  return reader.finish();
}

}  // namespace lockstep::client
