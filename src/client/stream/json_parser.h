// Parses JSON that arrives in pieces, and reports what it finds without keeping it. This wraps
// Boost.JSON's parser, which only its .cc includes.
#pragma once

#include <memory>
#include <string_view>

#include "base/result.h"
#include "client/stream/json.h"

namespace lockstep::client {

// Gets the parts of a JSON value in the order of its text. A view is valid only during the call.
class JsonSink {
 public:
  // An array or an object begins or ends.
  virtual void open(Json::Kind kind) = 0;
  virtual void close() = 0;
  // The next value is the member with this name.
  virtual void key(std::string_view name) = 0;
  // A scalar's text comes in one or more parts. It is the text that Json would have.
  virtual void scalar(Json::Kind kind, std::string_view part, bool is_last) = 0;

 protected:
  ~JsonSink() = default;
};

class JsonParser {
 public:
  // `sink` outlives it.
  explicit JsonParser(JsonSink& sink);
  ~JsonParser();
  JsonParser(const JsonParser&) = delete;
  JsonParser& operator=(const JsonParser&) = delete;

  // Errc::invalid: the bytes are not JSON, or continue after the value.
  Status put(std::string_view bytes);
  // Errc::invalid: the value is not complete. After a success, put() begins another value.
  Status finish();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace lockstep::client
