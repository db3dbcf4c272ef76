#include "host/store/encrypted_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "host/config/json_settings.h"
#include "host/store/encryption.h"

namespace lockstep::host {
namespace {

// The label of an encrypted object has this and the ID of its key after the writer's own ID.
constexpr std::string_view kLabelKeyMark = "-key-";
// Bounds the memory for the encrypted copy of a piece.
constexpr std::size_t kEncryptedPieceBytes = std::size_t{256} << 10U;

std::string key_id_text(std::uint64_t id) {
  return fmt::format("{:016x}", id);
}

// Decrypts one download, or passes it on if it is not encrypted.
class Decryption {
 public:
  Decryption(const EncryptionConfig& config, std::string name, const env::ObjectSink& sink)
      : config_(config), name_(std::move(name)), sink_(sink) {}

  Status receive(std::string_view piece) {
    if (!has_begun_) {
      const std::string_view taken = piece.substr(0, kEncryptionHeaderBytes - header_.size());
      header_ += taken;
      piece.remove_prefix(taken.size());
      if (header_.size() < kEncryptionHeaderBytes) return {};
      TRY(begin());
    }
    if (!cipher_) return piece.empty() ? Status{} : sink_(piece);
    return deliver(cipher_->update(piece, plain_));
  }

  Status finish() {
    if (!has_begun_) TRY(begin());
    return cipher_ ? deliver(cipher_->finish(plain_)) : Status{};
  }

 private:
  Status begin() {
    has_begun_ = true;
    if (!header_.starts_with(kEncryptionMagic)) {
      if (!config_.required) return header_.empty() ? Status{} : sink_(header_);
      return fail(Errc::invalid,
                  fmt::format("{} is not encrypted, and \"encryption.required\" is set; turn that "
                              "off if you trust the object",
                              name_));
    }
    const auto id = key_id_in(header_);
    if (!id) return damaged(id.error());
    if (config_.key_file.empty())
      return fail(Errc::invalid,
                  fmt::format("{} is encrypted with the key {}, and the configuration has no "
                              "\"encryption.key_file\"",
                              name_, key_id_text(*id)));
    TRY_ASSIGN(const auto keys, read_encryption_keys(config_.key_file));
    const auto key = std::ranges::find(keys, *id, &EncryptionKey::id);
    if (key == keys.end()) {
      std::string known;
      for (const EncryptionKey& each : keys)
        known += (known.empty() ? "" : ", ") + key_id_text(each.id());
      return fail(Errc::invalid,
                  fmt::format("{} is encrypted with the key {}, which is not in the key file {} "
                              "(it has {}); add that key to the file",
                              name_, key_id_text(*id), config_.key_file, known));
    }
    cipher_.emplace(ChunkCipher::Direction::decrypt, *key, header_);
    return {};
  }

  Status deliver(const Status& decrypted) {
    if (!decrypted) return damaged(decrypted.error());
    if (!plain_.empty()) TRY(sink_(plain_));
    plain_.clear();
    return {};
  }

  [[nodiscard]] Status damaged(const Error& error) const {
    if (error.code != Errc::corrupt) return std::unexpected(error);
    return fail(Errc::corrupt, fmt::format("{} is corrupt: {}", name_, error.text));
  }

  const EncryptionConfig& config_;
  const std::string name_;
  const env::ObjectSink& sink_;
  std::string header_;
  bool has_begun_ = false;
  std::optional<ChunkCipher> cipher_;
  std::string plain_;
};

class EncryptedStore final : public RealStore {
 public:
  EncryptedStore(std::unique_ptr<RealStore> store, EncryptionConfig config)
      : store_(std::move(store)), config_(std::move(config)) {}

  Status put_stream(const std::string& key, const env::ObjectSource& source,
                    const env::PutOptions& options) override {
    if (config_.key_file.empty()) return store_->put_stream(key, source, options);
    TRY_ASSIGN(const auto keys, read_encryption_keys(config_.key_file));
    TRY_ASSIGN(std::string header, new_encryption_header(keys.front()));
    ChunkCipher cipher(ChunkCipher::Direction::encrypt, keys.front(), header);
    std::string_view plain;
    std::string piece;
    bool has_ended = false;
    const auto encrypted = [&]() -> Result<std::string_view> {
      piece.assign(std::exchange(header, {}));
      while (piece.empty() && !has_ended) {
        if (plain.empty()) {
          TRY_ASSIGN(plain, source());
          has_ended = plain.empty();
        }
        const std::string_view taken = plain.substr(0, kEncryptedPieceBytes);
        plain.remove_prefix(taken.size());
        TRY(has_ended ? cipher.finish(piece) : cipher.update(taken, piece));
      }
      return piece;
    };
    env::PutOptions marked = options;
    if (options.label != env::ObjectLabel{})
      marked.label.id += fmt::format("{}{}", kLabelKeyMark, key_id_text(keys.front().id()));
    return store_->put_stream(key, encrypted, marked);
  }

  Status get(const std::string& key, const env::ObjectSink& sink) override {
    Decryption decryption(config_, describe(key), sink);
    TRY(store_->get(key, [&](std::string_view piece) { return decryption.receive(piece); }));
    return decryption.finish();
  }

  Result<env::ObjectInfo> stat(const std::string& key) override {
    TRY_ASSIGN(env::ObjectInfo info, store_->stat(key));
    std::string current;
    if (!config_.key_file.empty()) {
      TRY_ASSIGN(const auto keys, read_encryption_keys(config_.key_file));
      current = key_id_text(keys.front().id());
    }
    std::string used;
    if (const auto mark = info.label.id.rfind(kLabelKeyMark); mark != std::string::npos) {
      used = info.label.id.substr(mark + kLabelKeyMark.size());
      info.label.id.resize(mark);
    } else if (info.label == env::ObjectLabel{} && !current.empty()) {
      TRY_ASSIGN(used, key_in_header(key));
    }
    info.has_current_key = used == current;
    return info;
  }

  Status list(const std::string& prefix, const std::string& after,
              const env::KeyVisitor& visit) override {
    return store_->list(prefix, after, visit);
  }
  Status remove(const std::string& key) override { return store_->remove(key); }
  Status copy(const std::string& from, const std::string& to, const env::PutOptions& options,
              env::ScratchFile& scratch) override {
    return store_->copy(from, to, options, scratch);
  }
  void cancel() override { store_->cancel(); }
  [[nodiscard]] std::string describe(const std::string& key) const override {
    return store_->describe(key);
  }

 private:
  // Returns "" if the object has no intact encryption header.
  Result<std::string> key_in_header(const std::string& key) {
    std::string header;
    const Status read = store_->get(key, [&](std::string_view piece) -> Status {
      header += piece.substr(0, kEncryptionHeaderBytes - header.size());
      if (header.size() < kEncryptionHeaderBytes) return {};
      return fail(Errc::cancelled, "only the header is needed");
    });
    if (header.size() < kEncryptionHeaderBytes) TRY(read);
    const auto id = key_id_in(header);
    return id ? key_id_text(*id) : "";
  }

  const std::unique_ptr<RealStore> store_;
  const EncryptionConfig config_;
};

}  // namespace

Result<EncryptionConfig> read_encryption_config(const JsonSettings& config) {
  if (!config.has("encryption")) return EncryptionConfig{};
  TRY_ASSIGN(const JsonSettings json, config.object("encryption"));
  TRY(json.allow_only({"key_file", "required"}));
  EncryptionConfig encryption;
  TRY(json.read("key_file", encryption.key_file));
  TRY(json.read("required", encryption.required));
  if (encryption.key_file.empty())
    return json.invalid("key_file", "is required: the path of a file with a key");
  // A key that was given in place of the path must not reach the log.
  if (parse_encryption_keys(encryption.key_file))
    return json.invalid("key_file", "must be the path of a file, not the key itself");
  if (const auto keys = read_encryption_keys(encryption.key_file); !keys)
    return json.invalid("key_file", "is not usable: " + keys.error().text);
  return encryption;
}

std::unique_ptr<RealStore> with_encryption(std::unique_ptr<RealStore> store,
                                           EncryptionConfig config) {
  return std::make_unique<EncryptedStore>(std::move(store), std::move(config));
}

}  // namespace lockstep::host
