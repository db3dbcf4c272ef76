// JSON as the servers send it, read as it comes. Numbers keep their digits, so that what is shown
// is what was sent, be it 64 bits wide.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/text/json_string.h"

namespace lockstep::client {

struct Json {
  enum class Kind { null, boolean, number, string, array, object };
  Kind kind = Kind::null;
  std::string text;               // of a string, its bytes; of a number or a boolean, as written
  std::vector<std::string> keys;  // of an object, in the order of `items`
  std::vector<Json> items;

  // The member of an object. Null: this is no object, or has none of the name.
  [[nodiscard]] const Json* find(std::string_view key) const;
  // The member's text; "" without it.
  [[nodiscard]] std::string_view text_of(std::string_view key) const;
};

// On one line, as it came.
std::string to_text(const Json& value);

// Reads one value from bytes that come in pieces.
class JsonReader {
 public:
  // The keys that lead to a value ("" for a place in an array), and the object or array whose part
  // it is, as far as that was read.
  struct Place {
    std::vector<std::string_view> path;
    const Json& parent;
  };
  // Is shown each array and object in another one as it is complete, inner ones first. True: it was
  // taken, and is no part of what contains it.
  using Taker = std::function<bool(const Place&, Json&)>;

  explicit JsonReader(Taker taker = {});
  ~JsonReader();
  JsonReader(const JsonReader&) = delete;
  JsonReader& operator=(const JsonReader&) = delete;

  // Errc::invalid: the bytes are not JSON, or go on behind the value.
  Status put(std::string_view bytes);
  // Errc::invalid: the value is not complete.
  Result<Json> finish();

 private:
  class Builder;
  std::unique_ptr<Builder> builder_;
};

Result<Json> parse_json(std::string_view text);

}  // namespace lockstep::client
