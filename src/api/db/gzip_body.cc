#include "api/db/gzip_body.h"

#include <utility>

#include "api/text/gzip.h"
#include "base/instruments.h"

namespace lockstep::api {
namespace {

// Decompressing this much takes about a millisecond.
constexpr Tunable<std::size_t> kGunzipChunkBytes{"gunzip_chunk_bytes", 256u << 10};

class GunzipStream final : public BodyRest, public std::enable_shared_from_this<GunzipStream> {
 public:
  GunzipStream(std::string begins, std::shared_ptr<BodyRest> rest)
      : held_(std::move(begins)), unread_(held_), rest_(std::move(rest)) {}

  void next(Got got) override {
    Result<std::string> chunk = reader_.read(unread_, kGunzipChunkBytes());
    if (!chunk || !chunk->empty()) return got(std::move(chunk));
    if (!rest_) {
      if (Status whole = reader_.finish(); !whole)
        chunk = std::unexpected(std::move(whole).error());
      return got(std::move(chunk));
    }
    const std::shared_ptr<BodyRest> rest = rest_;
    rest->next([self = shared_from_this(), got = std::move(got)](Result<std::string> more) mutable {
      if (!more) return got(std::move(more));
      if (more->empty()) self->rest_ = nullptr;
      self->unread_ = self->held_ = std::move(*more);
      self->next(std::move(got));
    });
  }

 private:
  GzipReader reader_;
  std::string held_;
  std::string_view unread_;  // the end of held_
  std::shared_ptr<BodyRest> rest_;
};

}  // namespace

bool is_gzip(std::string_view body) {
  return body.starts_with("\x1f\x8b");
}

std::string gzip_prefix(std::string_view body, std::size_t bytes) {
  body = body.substr(0, kGunzipChunkBytes.production());
  return GzipReader().read(body, bytes).value_or("");
}

std::shared_ptr<BodyRest> gunzip_stream(std::string begins, std::shared_ptr<BodyRest> rest) {
  return std::make_shared<GunzipStream>(std::move(begins), std::move(rest));
}

}  // namespace lockstep::api
