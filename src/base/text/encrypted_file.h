// How a command that takes a backup recognizes an encrypted one (api/encryption/encryption.h).
#pragma once

#include <string_view>

namespace lockstep {

inline constexpr std::string_view kEncryptionMagic = "LSCRYPT1";
// It completes "FILE is ...".
inline constexpr std::string_view kEncryptedBackup =
    "an encrypted backup; decrypt it with `lockstep restore --backup CONFIG OUTPUT`, where CONFIG "
    "is a file like that of -auto-backup which names this backup and the key file";

}  // namespace lockstep
