#include "sim/oracles/backup_oracle.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <list>
#include <optional>
#include <tuple>

#include "base/check.h"
#include "sim/machine/disk/disk.h"

namespace lockstep::sim {
namespace {

constexpr Rule kBackupRule{"backup differs from the committed state"};
constexpr char kOwnTables[] = "SELECT name FROM sqlite_schema WHERE name GLOB 'sqlite_lockstep_*'";
constexpr int kGzipWindowBits = 15 + 16;
constexpr std::size_t kSqliteHeaderBytes = 100;

// A backup for which no equal state has been found yet.
struct Unmatched {
  const BackupOracle::Backup* backup = nullptr;
  std::string file;
  std::optional<Contents> contents = {};
  std::optional<std::uint64_t> compared_hash = {};
  std::string first_difference = {};

  // Returns how the backup differs from the database file `state`, or "".
  std::string compare(const std::string& state) {
    const BackupForm& form = backup->form;
    if (form.format == BackupForm::Format::vacuum || form.format == BackupForm::Format::sql) {
      if (!contents) contents = SqliteFile(file).contents(form.fidelity());
      return contents_difference(*contents, form.contents_for(state));
    }
    // The other formats copy the pages. The header differs in the journal mode and the origin.
    const auto same = [&](std::size_t at, std::size_t size) {
      return state.size() >= at + size && file.compare(at, size, state, at, size) == 0;
    };
    if (same(28, 44) && same(kSqliteHeaderBytes, file.size() - kSqliteHeaderBytes)) return "";
    return "the pages differ";
  }
};

}  // namespace

std::string gzip_of(std::string_view plain) {
  z_stream stream{};
  CHECK(deflateInit2(&stream, 1, Z_DEFLATED, kGzipWindowBits, 8, Z_DEFAULT_STRATEGY) == Z_OK);
  std::string packed(deflateBound(&stream, plain.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(plain.data()));
  stream.avail_in = static_cast<uInt>(plain.size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  CHECK(deflate(&stream, Z_FINISH) == Z_STREAM_END);
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  return packed;
}

Result<std::string> gunzip_of(std::string_view packed) {
  z_stream stream{};
  CHECK(inflateInit2(&stream, kGzipWindowBits) == Z_OK);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(packed.data()));
  stream.avail_in = static_cast<uInt>(packed.size());
  std::string plain;
  std::array<char, 16u << 10> piece{};
  int code = Z_OK;
  while (code == Z_OK) {
    stream.next_out = reinterpret_cast<Bytef*>(piece.data());
    stream.avail_out = piece.size();
    code = inflate(&stream, Z_NO_FLUSH);
    plain.append(piece.data(), piece.size() - stream.avail_out);
  }
  const bool is_whole = code == Z_STREAM_END && stream.avail_in == 0;
  inflateEnd(&stream);
  if (!is_whole) return fail(Errc::corrupt, "it is not valid gzip");
  return plain;
}

BackupForm BackupForm::draw(Rng& rng) {
  constexpr std::array kFormats{Format::binary, Format::rollback_journal, Format::vacuum,
                                Format::sql, Format::sql};
  BackupForm form{.format = kFormats[rng.below(kFormats.size())]};
  form.compress = rng.chance(1, 4);
  form.is_plain = form.format == Format::vacuum && Rng(rng).chance(1, 2);
  return form;
}

std::string BackupForm::target() const {
  constexpr std::array kQueries{"fmt=binary", "fmt=delete", "vacuum", "fmt=sql"};
  std::string text = fmt::format("/db/backup?{}{}",
                                 is_plain ? "plain" : kQueries[static_cast<std::size_t>(format)],
                                 compress ? "&compress" : "");
  return tables.empty() ? text : fmt::format("{}&tables={}", text, fmt::join(tables, ",%20"));
}

Result<std::string> BackupForm::database_in(std::string body) const {
  if (compress) {
    TRY_ASSIGN(body, gunzip_of(body));
  }
  if (format == Format::sql) {
    SqliteFile loaded;
    if (!body.ends_with("COMMIT;\n")) return fail(Errc::corrupt, "it does not end with COMMIT");
    // A database needs a first page to be a file.
    if (const Status ran = loaded.run("PRAGMA user_version=0;" + body); !ran)
      return fail(Errc::corrupt, "plain SQLite cannot run it: " + ran.error().text);
    return loaded.bytes();
  }
  if (body.size() < kSqliteHeaderBytes) return fail(Errc::corrupt, "it has no SQLite header");
  if (format != Format::vacuum &&
      body.substr(18, 2) != (format == Format::binary ? "\2\2" : "\1\1"))
    return fail(Errc::corrupt, "it has the wrong journal mode");
  const auto facts = SqliteFile(body).rows(
      "SELECT page_count * page_size, freelist_count FROM pragma_page_count, pragma_page_size, "
      "pragma_freelist_count");
  if (facts.empty() || facts[0][0] != std::to_string(body.size()))
    return fail(Errc::corrupt,
                fmt::format("its {} bytes are not a whole SQLite file", body.size()));
  if (format == Format::vacuum && facts[0][1] != "0")
    return fail(Errc::corrupt, fmt::format("it has {} free pages", facts[0][1]));
  if (is_plain && !SqliteFile(body).rows(kOwnTables).empty())
    return fail(Errc::corrupt, "it has the internal tables");
  return body;
}

Contents BackupForm::contents_for(const std::string& state) const {
  SqliteFile database(state);
  // A dump rebuilds an index with external content, and leaves it empty if that is unreadable.
  if (format == Format::sql)
    for (const auto& index : database.rows(
             "SELECT name FROM sqlite_schema WHERE sql LIKE 'CREATE VIRTUAL%fts5(%content=%'"))
      std::ignore = database.run(fmt::format(
          "INSERT INTO {0}({0}) VALUES('delete-all'); INSERT INTO {0}({0}) VALUES('rebuild')",
          index[0]));
  Contents contents = database.contents(fidelity(), tables);
  // A dump of some tables sets no version numbers.
  if (!tables.empty()) contents.merge(SqliteFile().contents(fidelity()));
  return contents;
}

void BackupOracle::judge(Violations& violations, TimePoint now, const EntryAt& log,
                         const sql::DatabaseOptions& options) const {
  std::list<Unmatched> open;
  for (const Backup& backup : backups_) {
    violations.judged(kBackupRule);
    auto file = backup.form.database_in(backup.body);
    if (!file)
      return violations.report(now, kBackupRule, backup.request + ": " + file.error().text);
    open.push_back({.backup = &backup, .file = std::move(*file)});
  }
  SimDisk disk{Rng(1)};
  const auto opened = sql::Database::open(disk, options);
  CHECK(opened.has_value());
  sql::Database& database = **opened;
  const LogIndex last_hash = hashes_.empty() ? LogIndex{} : hashes_.rbegin()->first;
  for (LogIndex at{}; !open.empty() || at <= last_hash; at = at.next()) {
    const raft::Entry* const entry = log(at);
    if (at > LogIndex{} && (entry == nullptr || !database.apply({entry, 1})))
      return violations.report(now, "history could not be checked",
                               fmt::format("entry {} could not be applied again", at.value));
    const std::uint64_t hash = database.status().hash;
    for (auto [said, end] = hashes_.equal_range(at); said != end; ++said)
      if (said->second != fmt::format("{:016x}", hash))
        return violations.report(now, "status page is wrong",
                                 fmt::format("/db/hash gave {} for index {}, but the committed log "
                                             "gives {:016x}",
                                             said->second, at.value, hash));
    std::optional<std::string> state;
    for (auto each = open.begin(); each != open.end();) {
      const Backup& backup = *each->backup;
      if (at >= backup.oldest && std::exchange(each->compared_hash, hash) != hash) {
        if (!state) {
          CHECK(database.checkpoint(sql::Checkpoint::beside_writer).has_value());
          state = disk.contents(sql::kMainName).value();
        }
        std::string differs = each->compare(*state);
        if (differs.empty()) {
          each = open.erase(each);
          continue;
        }
        if (each->first_difference.empty()) each->first_difference = std::move(differs);
      }
      if (at >= backup.newest)
        return violations.report(
            now, kBackupRule,
            fmt::format("{} matches no state from index {} to index {}. Against the first, {}",
                        backup.request, backup.oldest.value, backup.newest.value,
                        each->first_difference));
      ++each;
    }
  }
}

}  // namespace lockstep::sim
