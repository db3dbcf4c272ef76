// Gzip (RFC 1952), as it is written: quickly rather than small. And as it is read.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"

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

// Reads one gzip member, or several in a row.
class GzipReader {
 public:
  GzipReader();
  ~GzipReader();
  GzipReader(const GzipReader&) = delete;
  GzipReader& operator=(const GzipReader&) = delete;

  // Consumes the front of `input` and returns up to `bytes_max` of content. An empty result means
  // that `input` is used up. Errc::invalid: the data is corrupt.
  Result<std::string> read(std::string_view& input, std::size_t bytes_max);
  // Errc::invalid: the input has ended in the middle of a member.
  [[nodiscard]] Status finish() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace lockstep::api
