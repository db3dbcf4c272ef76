// Any bytes as the name of an archive's settings record, and as the label of an automatic backup.
// What is accepted must survive being written and read again.
#include <cstddef>
#include <cstdint>
#include <string>

#include "api/backup/backup_names.h"
#include "base/check.h"
#include "node/archive/settings_record.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace lockstep;
  const std::string text(reinterpret_cast<const char*>(data), size);
  if (const auto record = node::parse_settings_record(text)) {
    CHECK(to_string(*record) == text);
    const node::CarriedSettings settings = record->settings();
    CHECK(node::CarriedSettings::from_bits(settings.bits()) == settings);
  }
  const api::BackupLabel label = api::decode_label({.id = "id", .cluster = text});
  CHECK(api::decode_label(api::encode_label(label)) == label);
  return 0;
}
