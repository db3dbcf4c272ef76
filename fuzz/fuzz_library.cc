// What the library of `lockstep run` reads in another program's process: its variables, and SQL.
// fuzz_answer covers the responses.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/utf8.h"
#include "client/paths/database_paths.h"
#include "clients/c/sql_text.h"

namespace client = lockstep::client;
namespace library = lockstep::library;

namespace {

void read_settings(std::string_view text) {
  const std::string all(text);
  const std::string last(text.substr(text.rfind(';') + 1));
  for (const client::PathVariables& variables :
       {client::PathVariables{.databases = all, .local = last}, {.files = all, .aliases = last}}) {
    const auto paths = client::parse_database_paths(variables);
    if (!paths) continue;
    CHECK(!paths->databases.empty());
    for (const auto& database : paths->databases) CHECK(!database.addresses.hosts.empty());
  }
  if (const auto list = client::parse_address_list(text)) {
    const auto passed_on = client::parse_address_list(client::with_absolute_files(text));
    CHECK(passed_on && passed_on->hosts == list->hosts && passed_on->uses_tls == list->uses_tls);
  }
  const auto with_password =
      client::parse_address_list("app:hunter2" + std::string(text) + "@host");
  CHECK(with_password || !with_password.error().text.contains("hunter2"));
}

void read_sql(std::string_view text) {
  while (!text.empty() && text.front() != '\0') {
    const std::string_view sql = library::first_statement(text.data(), text.size());
    CHECK(!sql.empty() && !sql.contains('\0'));
    text.remove_prefix(sql.size());
    CHECK(!library::names_used(sql, true).empty());
    const auto sent = library::translate(std::string(sql), "/\xff'.db", true);
    CHECK(!sent || lockstep::is_valid_utf8(sent->sql));
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  read_settings(text);
  read_sql(text);
  return 0;
}
