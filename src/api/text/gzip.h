// Gzip (RFC 1952), as it is written: quickly rather than small.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace lockstep::api {

class GzipWriter {
 public:
  GzipWriter();
  ~GzipWriter();
  GzipWriter(const GzipWriter&) = delete;
  GzipWriter& operator=(const GzipWriter&) = delete;

  // Appends to `out` what is known of the compressed form of `bytes` and all before.
  void append(std::string& out, std::string_view bytes);
  // The rest. Nothing may follow.
  void finish(std::string& out);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace lockstep::api
