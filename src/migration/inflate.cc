#include "migration/inflate.h"

#include <zlib.h>

#include <algorithm>

#include "base/check.h"

namespace lockstep::migration {
namespace {

constexpr int kGzip = 15 + 16;  // the largest window, and gzip's header around it
constexpr std::size_t kInflateBytes = 256u << 10;
constexpr std::size_t kInputMax = 1u << 30;  // zlib counts in 32 bits

std::unexpected<Error> damaged() {
  return fail(Errc::corrupt, "the gzip data is corrupt or truncated");
}

}  // namespace

struct Inflater::State {
  z_stream stream{};
  std::string piece = std::string(kInflateBytes, '\0');
  bool ended = false;
};

Inflater::Inflater() : state_(std::make_unique<State>()) {
  CHECK(inflateInit2(&state_->stream, kGzip) == Z_OK);
}

Inflater::~Inflater() {
  inflateEnd(&state_->stream);
}

Status Inflater::add(std::string_view bytes, const Put& put) {
  z_stream& stream = state_->stream;
  std::string& piece = state_->piece;
  while (!bytes.empty() && !state_->ended) {
    const std::string_view part = bytes.substr(0, kInputMax);
    bytes.remove_prefix(part.size());
    stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(part.data()));
    stream.avail_in = static_cast<uInt>(part.size());
    do {
      stream.next_out = reinterpret_cast<Bytef*>(piece.data());
      stream.avail_out = static_cast<uInt>(piece.size());
      const int code = ::inflate(&stream, Z_NO_FLUSH);
      if (code != Z_OK && code != Z_STREAM_END && code != Z_BUF_ERROR) return damaged();
      TRY(put(std::string_view(piece).substr(0, piece.size() - stream.avail_out)));
      state_->ended = code == Z_STREAM_END;
    } while (!state_->ended && stream.avail_out == 0);
  }
  return {};
}

Status Inflater::finish() const {
  return state_->ended ? Status() : damaged();
}

Result<std::string> inflate(std::string_view bytes, std::uint64_t bytes_max) {
  std::string all;
  Inflater inflater;
  TRY(inflater.add(bytes, [&](std::string_view piece) -> Status {
    if (piece.size() > bytes_max - all.size())
      return fail(Errc::refused, "the gzip data decompresses to more than " +
                                     std::to_string(bytes_max) + " bytes");
    all += piece;
    return {};
  }));
  TRY(inflater.finish());
  return all;
}

}  // namespace lockstep::migration
