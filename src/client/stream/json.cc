#include "client/stream/json.h"

#include <algorithm>
#include <utility>

#include "client/stream/json_parser.h"

namespace lockstep::client {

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
class JsonReader::Builder final : public JsonSink {
 public:
  explicit Builder(Taker taker) : taker_(std::move(taker)) {}

  void open(Json::Kind kind) override { open_.emplace_back().value.kind = kind; }
  void close() override {
    Json value = std::move(open_.back().value);
    open_.pop_back();
    if (taker_ && !open_.empty()) {
      Place place{{}, open_.back().value};
      for (const Open& each : open_) place.path.emplace_back(each.key);
      if (taker_(place, value)) return;
    }
    complete(std::move(value));
  }
  void key(std::string_view name) override { open_.back().key = name; }
  void scalar(Json::Kind kind, std::string_view part, bool is_last) override {
    scalar_.kind = kind;
    scalar_.text += part;
    if (is_last) complete(std::exchange(scalar_, {}));
  }

  JsonParser parser{*this};
  Json root;

 private:
  struct Open {
    Json value;
    std::string key;  // of the member that is being read
  };

  void complete(Json value) {
    if (open_.empty()) {
      root = std::move(value);
      return;
    }
    Open& around = open_.back();
    if (around.value.kind == Json::Kind::object) around.value.keys.push_back(around.key);
    around.value.items.push_back(std::move(value));
  }

  Taker taker_;
  std::vector<Open> open_;
  Json scalar_;  // The one that is being read.
};

JsonReader::JsonReader(Taker taker) : builder_(std::make_unique<Builder>(std::move(taker))) {}
JsonReader::~JsonReader() = default;

Status JsonReader::put(std::string_view bytes) {
  return builder_->parser.put(bytes);
}

Result<Json> JsonReader::finish() {
  TRY(builder_->parser.finish());
  return std::move(builder_->root);
}

Result<Json> parse_json(std::string_view text) {
  JsonReader reader;
  TRY(reader.put(text));
  return reader.finish();
}

}  // namespace lockstep::client
