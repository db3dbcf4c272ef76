// JsonSettings reads typed values from a JSON configuration in rqlite's style: it may use
// environment variables (json_variables.h), and keys match in any case. Errors name the key but
// never quote a value, which may be a secret.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"

namespace boost::json {
class value;
}

namespace lockstep::host {

// What a key accepts as a duration.
struct DurationRule {
  // What a JSON number means. In rqlite's files it is nanoseconds, which few people expect. For a
  // period that is usually long, `round_nanoseconds` catches a count of seconds or milliseconds:
  // below one minute, the number must be a multiple of 10 ms.
  enum class Number : std::uint8_t { refused, nanoseconds, round_nanoseconds };

  Duration least;
  Duration most;
  Number number = Number::refused;
  bool zero_is_default = false;
};

class JsonSettings {
 public:
  static Result<JsonSettings> parse(std::string_view text);

  // Fails if the object has any other key, because a misspelled key must not select a default.
  [[nodiscard]] Status allow_only(std::initializer_list<std::string_view> keys) const;

  // Whether the key is present and not null.
  [[nodiscard]] bool has(std::string_view key) const { return find(key) != nullptr; }

  // Each of these leaves `value` unchanged if the key is absent or null, or is an empty string.
  Status read(std::string_view key, std::string& value) const;
  Status read(std::string_view key, bool& value) const;
  Status read(std::string_view key, std::uint64_t& value) const;
  Status read(std::string_view key, std::int64_t& value) const;
  Status read(std::string_view key, std::vector<std::string>& value) const;
  Status read(std::string_view key, const DurationRule& rule, Duration& value) const;
  // Reads a number of bytes, or a string such as "512MiB".
  Status read_size(std::string_view key, std::uint64_t& value) const;
  // Returns an empty object if the key is absent.
  [[nodiscard]] Result<JsonSettings> object(std::string_view key) const;

  // Returns the error `"KEY" PROBLEM`, with the full path of the key.
  [[nodiscard]] std::unexpected<Error> invalid(std::string_view key,
                                               std::string_view problem) const;

 private:
  JsonSettings(std::shared_ptr<const boost::json::value> object, std::string prefix);
  [[nodiscard]] const boost::json::value* find(std::string_view key) const;

  std::shared_ptr<const boost::json::value> object_;
  std::string prefix_;
};

}  // namespace lockstep::host
