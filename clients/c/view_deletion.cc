#include "view_deletion.h"

#include <string>
#include <string_view>

#include "base/text/sql_tokens.h"

namespace lockstep::library {
namespace {

constexpr char kDropViewsQuery[] =
    "SELECT printf('DROP VIEW IF EXISTS main.\"%w\"', name) FROM main.sqlite_master "
    "WHERE type = 'view'";

// Joins the first tokens with spaces, in lower case and without quotes or the schema `main`.
std::string plain_words(std::string_view sql) {
  constexpr std::size_t kBytesMax = 80;
  std::string words;
  for (auto token = next_token(sql); !token.empty() && words.size() < kBytesMax;
       token = next_token(sql)) {
    if (token == "." && words.ends_with(" main")) {
      words.resize(words.rfind(' '));
    } else if (token != ";") {
      words += (words.empty() ? "" : " ") + bare_name(token);
    }
  }
  return words;
}

Verdict drop_views(const DropGuard::Send& send) {
  Response listed = send(client::Statement(kDropViewsQuery));
  Verdict verdict = listed.verdict;
  for (client::Row row; verdict.is_ok();) {
    const Result<bool> has_row = listed.result.rows.next(row);
    if (!has_row) return {SQLITE_ERROR, has_row.error().text};
    if (!*has_row) break;
    verdict = send(client::Statement(row.front().bytes)).verdict;
  }
  return verdict;
}

}  // namespace

std::optional<Response> ViewDeletion::run(const client::Statement& statement,
                                          const DropGuard::Send& send) {
  const bool only_compiles = statement.kind == client::Statement::Kind::describe;
  const std::string words = plain_words(statement.sql);
  const bool turns_on = words == "pragma writable_schema = 1";
  if (turns_on || words == "pragma writable_schema = 0") {
    if (!only_compiles) is_schema_writable_ = turns_on;
    return Response{};
  }
  if (!is_schema_writable_ || words != "delete from sqlite_master where type in ( view )")
    return std::nullopt;
  return Response{only_compiles ? Verdict{} : drop_views(send)};
}

}  // namespace lockstep::library
