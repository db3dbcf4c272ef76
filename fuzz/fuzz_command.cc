// wire::decode_command is total, and what it accepts is canonical: writing it again gives the same
// bytes.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "wire/cluster_stamp.h"
#include "wire/command.h"
#include "wire/command_header.h"

namespace wire = lockstep::wire;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const auto command = wire::decode_command(bytes);
  if (!command) return 0;
  wire::CommandWriter writer(command->kind, command->transaction, command->no_parse,
                             command->db_timeout);
  if (!command->key.empty()) writer.key(command->key);
  for (const auto& statement : command->statements) {
    writer.statement(statement.sql);
    for (const auto& parameter : statement.parameters) {
      writer.parameter(parameter.name, parameter.value);
    }
  }
  std::string again = writer.take();
  if (command->own_commit) wire::request_own_commit(again);
  wire::stamp_command(again, {command->stamp, command->seed, command->foreign_keys, command->room,
                              command->check_vectors});
  if (bytes.front() == 1) return 0;  // read, and never written any more
  if ((static_cast<std::uint8_t>(bytes[wire::kFlagsAt]) & wire::kLongSeedFlag) == 0) {
    again[wire::kFlagsAt] ^= wire::kLongSeedFlag;
    again.resize(again.size() - wire::kSeedTrailerSize);
  }
  if ((static_cast<std::uint8_t>(bytes[wire::kFlagsAt]) & wire::kClusterFlag) != 0) {
    const lockstep::ClusterId cluster = wire::stamped_cluster(bytes);
    again[wire::kFlagsAt] ^= wire::kClusterFlag;
    again.insert(again.size() - wire::kSeedTrailerSize, reinterpret_cast<const char*>(&cluster),
                 sizeof cluster);
  }
  CHECK(again == bytes);
  return 0;
}
