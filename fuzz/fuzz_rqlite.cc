// libFuzzer target: any bytes as what is left of an rqlite node. Reading its log, its entries, and
// the files that they load gives an Error or an end, never a crash, and what is taken for a command
// is one of ours.
//
// Input: byte 0: 0 a bbolt file, 1 the same with its first header made right (else hardly any input
// gets past that), 2 an entry's data, 3 a write-ahead file. The rest is that.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/codec.h"
#include "migration/rqlite_command.h"
#include "migration/rqlite_log.h"
#include "migration/tail.h"
#include "sim/machine/disk/disk.h"
#include "sql/checksum/wal_fold.h"
#include "wire/command.h"

namespace {

using namespace lockstep;
using namespace lockstep::migration;

constexpr std::size_t kMetaAt = 16;
constexpr std::size_t kMetaSummedBytes = 56;
constexpr std::uint32_t kPageBytes = 1024;

void repair_header(std::string& file) {
  if (file.size() < kPageBytes) return;
  Encoder start;
  start.u32(0xED0CDAED);
  start.u32(2);
  start.u32(kPageBytes);
  file.replace(kMetaAt, start.size(), start.view());
  std::uint64_t hash = 14'695'981'039'346'656'037ULL;
  for (const char c : std::string_view(file).substr(kMetaAt, kMetaSummedBytes))
    hash = (hash ^ static_cast<unsigned char>(c)) * 1'099'511'628'211ULL;
  Encoder sum;
  sum.u64(hash);
  file.replace(kMetaAt + kMetaSummedBytes, sum.size(), sum.view());
}

void read_data(std::string_view data) {
  const auto command = decode_command(data);
  if (!command) return;
  using Kind = RqliteCommand::Kind;
  if (command->kind == Kind::load || command->kind == Kind::load_chunk) {
    (void)decode_chunk(*command);
  } else if (command->kind == Kind::execute || command->kind == Kind::execute_query) {
    const auto translated = translate(*command);
    if (translated) CHECK(wire::decode_command(translated->command).has_value());
  }
}

void read_log(sim::SimDisk& disk) {
  const auto log = RqliteLog::open(std::move(*disk.open("file", env::OpenMode::existing)));
  if (!log) return;
  (void)log->each(LogIndex{1}, [](const Record& record) -> Result<bool> {
    if (record.kind == Record::Kind::command) read_data(record.data);
    return true;
  });
  const auto tail = look_at_tail(*log, {});
  if (!tail || !tail->load) return;
  const auto loaded = disk.open("loaded", env::OpenMode::create);
  (void)unpack_load(*log, *tail->load, **loaded);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  std::string bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  const unsigned what = data[0] % 4;
  if (what == 2) {
    read_data(bytes);
    return 0;
  }
  if (what == 1) repair_header(bytes);
  sim::SimDisk disk{Rng(1)};
  disk.put("file", std::move(bytes));
  if (what < 2) {
    read_log(disk);
    return 0;
  }
  const auto wal = disk.open("file", env::OpenMode::existing);
  const auto main = disk.open("main", env::OpenMode::create);
  (void)lockstep::sql::fold_wal(**main, **wal);
  return 0;
}
