// What is typed or read by the shell: any statement can be classified, and any bytes are cut into
// the same records of CSV, in whatever pieces they come. fuzz_scanner covers the SQL splitter.
#include <algorithm>
#include <clocale>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/sqlite_tables.h"
#include "base/text/sql_splitter.h"
#include "client/stream/statement.h"
#include "shell/commands/commands.h"
#include "shell/completion.h"
#include "shell/util/csv.h"
#include "shell/util/statement_text.h"
#include "shell/util/text.h"

namespace shell = lockstep::shell;

namespace {

// As the shell's main.
const char* const kLocale = std::setlocale(LC_CTYPE, "C.UTF-8");

std::string records(std::string_view text, std::size_t step) {
  shell::CsvReader reader;
  std::string all;
  for (std::size_t at = 0; at <= text.size(); at += step) {
    const bool last = at + step > text.size();
    reader.add(text.substr(at, step));
    while (true) {
      const auto next = reader.next(last);
      if (!next) return all + next.error().text;
      const auto& record = *next;
      if (!record) break;
      all += std::to_string(record->line);
      for (const auto& field : record->fields) all += (field.quoted ? 'q' : 'f') + field.text;
    }
  }
  return all;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  CHECK(kLocale != nullptr);
  if (size == 0) return 0;
  const std::size_t step = 1 + data[0] % 16;
  const std::string_view text(reinterpret_cast<const char*>(data) + 1, size - 1);
  lockstep::SqlSplitter splitter;
  splitter.add(text);
  for (auto each = splitter.next(); each || (each = splitter.rest()); each = splitter.next()) {
    (void)shell::switches_foreign_keys(lockstep::client::Statement(each->sql));
    (void)shell::names_current_time(shell::terminable(each->sql));
  }
  CHECK(records(text, text.size() + 1) == records(text, step));
  (void)shell::detect_dialect(text, true, {});
  (void)shell::split_arguments(text);
  (void)lockstep::count_sqlite_tables([text](std::uint64_t offset, std::span<char> bytes) {
    return offset <= text.size() && text.copy(bytes.data(), bytes.size(), offset) == bytes.size();
  });
  const shell::Names names = {{"foo", {"id", "na me"}}};
  CHECK(shell::complete(text, names).begin <= text.size());
  // What a terminal is shown has no control characters, and stays the same when it is shown again.
  const std::string safe = shell::harmless(text);
  CHECK(std::ranges::none_of(
      safe, [](char c) { return (c >= 0 && c < 0x20 && c != '\n' && c != '\t') || c == 0x7F; }));
  CHECK(shell::harmless(safe) == safe);
  return 0;
}
