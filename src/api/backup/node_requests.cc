#include "api/backup/node_requests.h"

#include <fmt/format.h>

#include <utility>
#include <variant>

#include "api/json/json_request.h"

namespace lockstep::api {

Status outcome_of(const Result<node::Answer>& answer) {
  if (!answer) return std::unexpected(answer.error());
  const sql::LoadErrc code = answer->result.code;
  const bool may_retry = code == sql::LoadErrc::chunk_missing ||
                         code == sql::LoadErrc::upload_lost ||
                         code == sql::LoadErrc::too_many_uploads;
  if (!answer->result.error.empty())
    return fail(may_retry ? Errc::busy : Errc::invalid, answer->result.error);
  for (const sql::StatementResult& statement : answer->result.statements) {
    if (const auto* error = std::get_if<sql::SqlError>(&statement.outcome))
      return fail(Errc::invalid, error->text);
  }
  return {};
}

void has_user_schema(node::Node& node, std::string_view pattern,
                     std::move_only_function<void(Result<bool>)> done) {
  const std::string sql = fmt::format(
      "SELECT 1 FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' AND sql LIKE '{}' LIMIT 1",
      pattern);
  node.read(node::ReadLevel::linearizable,
            single_statement(sql, {.kind = wire::CommandKind::query}), seconds(30),
            [done = std::move(done)](const Result<node::Answer>& answer) mutable {
              if (const Status read = outcome_of(answer); !read)
                return done(std::unexpected(read.error()));
              done(!std::get<sql::Rows>(answer->result.statements.at(0).outcome).cells.empty());
            });
}

node::ClusterSettings cluster_settings(const node::Node& node) {
  return node::settings_of(node.core().membership()).value_or(node::ClusterSettings{});
}

}  // namespace lockstep::api
