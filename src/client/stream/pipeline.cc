#include "client/stream/pipeline.h"

#include <utility>

namespace lockstep::client {
namespace {

constexpr std::size_t kUsualBodyBytes = 1000;

void append_stmt(std::string& out, const Statement& statement) {
  // Without room for the end of the request, large arguments would be copied once more.
  constexpr std::size_t kRestBytes = 512;
  out.reserve(out.size() + (2 * statement.sql.size()) + statement.arguments.size() + kRestBytes);
  out.append(R"("stmt":{"sql":)").append(json_string(statement.sql));
  if (!statement.arguments.empty()) out.append(R"(,"args":[)").append(statement.arguments) += ']';
  if (!statement.stamp.empty()) out.append(R"(,"stamp":)").append(json_string(statement.stamp));
  out += '}';
}

}  // namespace

Reply::Reply(ErrorCode error_code, std::string error_message)
    : code(std::move(error_code)),
      message(std::move(error_message)),
      is_stream_lost(code == Code::stream_expired || code == Code::baton_reused) {}

bool Reply::is_unsettled() const {
  return code.is_one_of({Code::outcome_unknown, Code::unavailable, Code::sqlite_busy});
}

bool Reply::is_transient() const {
  return is_unsettled() ||
         code.is_one_of({Code::sqlite_busy_snapshot, Code::transaction_timeout,
                         Code::transaction_aborted, Code::stream_expired, Code::baton_reused});
}

Pipeline::Pipeline(const std::optional<std::string>& baton,
                   std::span<const Statement* const> statements, bool closes)
    : statement_count(statements.size()) {
  body.reserve(kUsualBodyBytes);
  body.append(R"({"baton":)").append(baton ? json_string(*baton) : "null");
  body += R"(,"requests":[)";
  const bool describes =
      !statements.empty() && statements.back()->kind == Statement::Kind::describe;
  const auto steps = statements.first(statements.size() - (describes ? 1 : 0));
  if (steps.size() == 1) {
    append_stmt(body += R"({"type":"execute",)", *steps[0]);
    body += "},";
  } else if (!steps.empty()) {
    append_stmt(body += R"({"type":"batch","batch":{"steps":[{)", *steps[0]);
    for (std::size_t i = 1; i < steps.size(); ++i) {
      body.append(R"(},{"condition":{"type":"ok","step":)").append(std::to_string(i - 1)) += "},";
      append_stmt(body, *steps[i]);
    }
    body += "}]}},";
  }
  if (describes)
    body += R"({"type":"describe","sql":)" + json_string(statements.back()->sql) + "},";
  body += R"({"type":"get_autocommit"})";
  body += closes ? R"(,{"type":"close"}]})" : "]}";
}

void Pipeline::add_claim(const std::string& ticket) {
  body.insert(1, R"("claim":)" + json_string(ticket) + ',');
}

}  // namespace lockstep::client
