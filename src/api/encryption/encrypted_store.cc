#include "api/encryption/encrypted_store.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::api {
namespace {

// The label of an encrypted object has this and the ID of its key after the writer's own ID.
constexpr std::string_view kLabelKeyMark = "-key-";
// Bounds the memory for the encrypted copy of a piece.
constexpr Tunable<std::size_t> kEncryptedPieceBytes{"encryption_chunk_bytes",
                                                    std::size_t{256} << 10U};

// Removes the mark from a label's ID, and returns the key's ID or "".
std::string take_key_mark(std::string& id) {
  const auto mark = id.rfind(kLabelKeyMark);
  if (mark == std::string::npos) return "";
  std::string key_id = id.substr(mark + kLabelKeyMark.size());
  if (!is_key_id_text(key_id)) return "";
  id.resize(mark);
  return key_id;
}

env::PutOptions with_key_mark(env::PutOptions options, const std::string& key_id) {
  if (options.label != env::ObjectLabel{} && !key_id.empty())
    options.label.id += fmt::format("{}{}", kLabelKeyMark, key_id);
  return options;
}

env::KeyIds ids_in(const KeyFile& file) {
  env::KeyIds ids{.lost = file.lost};
  for (const EncryptionKey& key : file.keys) ids.held.push_back(key_id_text(key.id()));
  return ids;
}

// Decrypts one download, or passes it on if it is not encrypted.
class Decryption {
 public:
  Decryption(const EncryptionOptions& config, std::string name, const env::ObjectSink& sink)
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
    TRY_ASSIGN(const KeyFile file, config_.read_keys());
    const auto key = std::ranges::find(file.keys, *id, &EncryptionKey::id);
    if (key == file.keys.end()) return lacks_key(ids_in(file), key_id_text(*id));
    cipher_.emplace(ChunkCipher::Direction::decrypt, *key, header_);
    return {};
  }

  // An object whose key is lost counts as damaged, so the archiver replaces it.
  [[nodiscard]] Status lacks_key(const env::KeyIds& ids, const std::string& id) const {
    if (std::ranges::count(ids.lost, id) > 0 && !LOCKSTEP_BUG(lost_key_blocks_archive))
      return fail(
          Errc::corrupt,
          fmt::format("{} is encrypted with the key {}, which the key file {} declares lost", name_,
                      id, config_.key_file));
    return fail(Errc::invalid,
                fmt::format("{0} is encrypted with the key {1}, which is not in the key file {2} "
                            "(it has {3}); add that key to the file. If it is lost for good, add "
                            "the line \"# lost {1}\" on every node, which gives up those objects",
                            name_, id, config_.key_file, fmt::join(ids.held, ", ")));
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

  const EncryptionOptions& config_;
  const std::string name_;
  const env::ObjectSink& sink_;
  std::string header_;
  bool has_begun_ = false;
  std::optional<ChunkCipher> cipher_;
  std::string plain_;
};

}  // namespace

EncryptedStore::EncryptedStore(env::ObjectStore& store, EncryptionOptions options)
    : store_(store), options_(std::move(options)) {}

Status EncryptedStore::put_stream(const std::string& key, const env::ObjectSource& source,
                                  const env::PutOptions& options) {
  if (options_.key_file.empty()) return store_.put_stream(key, source, options);
  TRY_ASSIGN(const KeyFile file, options_.read_keys());
  if (LOCKSTEP_BUG(rotation_skips_encryption) && file.keys.size() > 1)
    return store_.put_stream(key, source, options);
  TRY_ASSIGN(const EncryptionSalt salt, options_.draw_salt());
  std::string header = encryption_header(file.keys.front(), salt);
  ChunkCipher cipher(ChunkCipher::Direction::encrypt, file.keys.front(), header);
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
      const std::string_view taken = plain.substr(0, kEncryptedPieceBytes());
      plain.remove_prefix(taken.size());
      TRY(has_ended ? cipher.finish(piece) : cipher.update(taken, piece));
    }
    return piece;
  };
  return store_.put_stream(key, encrypted,
                           with_key_mark(options, key_id_text(file.keys.front().id())));
}

Status EncryptedStore::get(const std::string& key, const env::ObjectSink& sink) {
  Decryption decryption(options_, describe(key), sink);
  TRY(store_.get(key, [&](std::string_view piece) { return decryption.receive(piece); }));
  return decryption.finish();
}

Result<env::ObjectInfo> EncryptedStore::stat(const std::string& key) {
  TRY_ASSIGN(env::ObjectInfo info, store_.stat(key));
  TRY_ASSIGN(const env::KeyIds ids, key_ids());
  info.key_id = take_key_mark(info.label.id);
  // The copies that release 0.3.0 made of encrypted backups have a label without the mark.
  if (info.key_id.empty() && !ids.held.empty()) {
    TRY_ASSIGN(info.key_id, key_in_header(key));
  }
  info.has_current_key = ids.held.empty() ? info.key_id.empty() : info.key_id == ids.held.front();
  info.can_decrypt = info.key_id.empty() || std::ranges::count(ids.held, info.key_id) > 0;
  return info;
}

// The label that stat() returns lacks the mark, and the copy needs it.
Status EncryptedStore::copy(const std::string& from, const std::string& to,
                            const env::PutOptions& options, env::ScratchFile& scratch) {
  TRY_ASSIGN(env::ObjectInfo info, store_.stat(from));
  return store_.copy(from, to, with_key_mark(options, take_key_mark(info.label.id)), scratch);
}

Result<env::KeyIds> EncryptedStore::key_ids() {
  if (options_.key_file.empty()) return env::KeyIds{};
  TRY_ASSIGN(const KeyFile file, options_.read_keys());
  return ids_in(file);
}

Result<std::string> EncryptedStore::key_in_header(const std::string& key) {
  std::string header;
  const Status read = store_.get(key, [&](std::string_view piece) -> Status {
    header += piece.substr(0, kEncryptionHeaderBytes - header.size());
    if (header.size() < kEncryptionHeaderBytes) return {};
    return fail(Errc::cancelled, "only the header is needed");
  });
  if (header.size() < kEncryptionHeaderBytes) TRY(read);
  const auto id = key_id_in(header);
  return id ? key_id_text(*id) : "";
}

}  // namespace lockstep::api
