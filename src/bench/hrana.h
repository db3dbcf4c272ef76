// The Hrana requests of lockstep-bench, each with one statement.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "bench/connection.h"
#include "bench/options.h"

namespace lockstep::bench {

// A statement with at most one argument, as JSON.
std::string hrana_statement(std::string_view sql, std::optional<std::uint64_t> argument = {});

// The stream of one connection. It stays open between requests, as in a connection pool.
class HranaStream {
 public:
  // `statement` is from hrana_statement(). `key` is an Idempotency-Key, or empty.
  [[nodiscard]] std::string request(const Options& options, const std::string& statement,
                                    const std::string& key = {}) const;
  // The next request continues the stream of this reply, or opens a new one if it has no baton.
  void continue_from(const Reply& reply);

 private:
  std::string baton_ = "null";  // As JSON.
};

}  // namespace lockstep::bench
