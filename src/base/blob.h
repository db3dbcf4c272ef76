// Blob: immutable bytes with shared ownership. One allocation serves the log write, the sends to
// every follower and the apply, so that a proposal's bytes are never copied between them.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep {

class Blob {
 public:
  Blob() = default;
  explicit Blob(std::string bytes)
      : bytes_(std::make_shared<const std::string>(std::move(bytes))) {}

  // Of `inside`, which lies within view(). It is not copied if it is nearly all of it, so that what
  // it keeps alive is hardly more than its size() says.
  [[nodiscard]] Blob part(std::string_view inside) const {
    if (!bytes_ || inside.size() < bytes_->size() - bytes_->size() / 16)
      return Blob(std::string(inside));
    Blob shared = *this;
    shared.before_ = static_cast<std::uint32_t>(inside.data() - bytes_->data());
    shared.behind_ = static_cast<std::uint32_t>(bytes_->size() - shared.before_ - inside.size());
    return shared;
  }

  [[nodiscard]] std::string_view view() const {
    return bytes_ ? std::string_view(bytes_->data() + before_, size()) : std::string_view();
  }
  [[nodiscard]] std::size_t size() const { return bytes_ ? bytes_->size() - before_ - behind_ : 0; }
  // Compares contents, not identity.
  friend bool operator==(const Blob& a, const Blob& b) { return a.view() == b.view(); }

 private:
  std::shared_ptr<const std::string> bytes_;
  std::uint32_t before_ = 0;  // so many of them are not this one's
  std::uint32_t behind_ = 0;
};

}  // namespace lockstep
