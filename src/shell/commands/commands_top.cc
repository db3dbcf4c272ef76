// The dot-command .top: the statements that have cost the leader and the connected node the most.
#include <array>
#include <string>
#include <string_view>
#include <utility>

#include "shell/commands/commands.h"
#include "shell/commands/shell.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr std::array<std::string_view, 9> kTopColumns = {
    "calls", "time_ms", "writer_ms", "idle_ms", "rows", "full_scans", "pages", "conflicts", "sql"};
constexpr unsigned kStatusOk = 200;
constexpr unsigned kStatusNotFound = 404;

Result<Json> ask_top(Session& session, const client::Request& request) {
  TRY_ASSIGN(const client::Answer answer,
             session.nodes.ask(request, session.patience(), client::Repeat::here));
  if (answer.status == kStatusNotFound)
    return fail(Errc::refused, "the node's version keeps no statement statistics");
  if (answer.status != kStatusOk)
    return fail(
        Errc::refused,
        session.refusal(answer, request.method == "DELETE" ? "leader-ops" : "query and status"));
  return parse_json(answer.body);
}

std::string top_heading(const Json& page) {
  const std::string node = "node " + harmless_line(page.text_of("node_id")) +
                           (page.text_of("leader") == "true" ? " (leader)" : " (follower)");
  if (page.text_of("enabled") != "true")
    return node + " keeps no statistics (-statement-stats=false)\n";
  std::string heading = node + ", counting since " + harmless_line(page.text_of("since"));
  if (const std::string_view evicted = page.text_of("evicted"); evicted != "0")
    heading += ", entries evicted: " + harmless_line(evicted);
  return heading + '\n';
}

void print_top(Session& session, const Json& page) {
  session.output.write(top_heading(page));
  const Json* const statements = page.find("statements");
  if (statements == nullptr || statements->items.empty()) return;
  const auto printer = make_row_printer(session.settings.look, session.output);
  Json cells;
  cells.kind = Json::Kind::array;
  for (const std::string_view column : kTopColumns)
    cells.items.push_back(
        {.kind = Json::Kind::string, .text = std::string(column), .keys = {}, .items = {}});
  printer->begin(cells);
  for (const Json& statement : statements->items) {
    cells.items.clear();
    for (const std::string_view column : kTopColumns) {
      const Json* const value = statement.find(column);
      cells.items.push_back(value == nullptr ? Json() : *value);
    }
    printer->row(cells);
  }
  printer->end();
}

Result<client::Request> top_request(const Arguments& arguments) {
  if (arguments.size() == 1 && same_word(arguments[0], "reset"))
    return client::Request{.method = "DELETE", .target = "/top?"};
  std::string sort;
  std::string limit;
  for (const std::string& argument : arguments) {
    const bool is_number = argument.find_first_not_of("0123456789") == std::string::npos;
    if (!std::exchange(is_number ? limit : sort, argument).empty())
      return fail(Errc::invalid, "usage: .top [FIGURE] [N] | reset");
  }
  // A column's name will do for its figure.
  if (sort.ends_with("_ms")) sort.resize(sort.rfind('_'));
  return client::Request{.target = "/top?sort=" + (sort.empty() ? "writer" : url_escaped(sort)) +
                                   "&limit=" + (limit.empty() ? "10" : limit)};
}

// The connected node is asked first, because it can answer without a leader.
Status top(Shell& shell, const Arguments& arguments) {
  Session& session = shell.session();
  TRY_ASSIGN(const client::Request of_leader, top_request(arguments));
  client::Request local = of_leader;
  local.target += "&noleader";
  TRY_ASSIGN(const Json own, ask_top(session, local));
  Status outcome;
  if (own.text_of("leader") != "true") {
    const Result<Json> leader = ask_top(session, of_leader);
    if (leader)
      print_top(session, *leader);
    else
      outcome = fail(leader.error().code, "cannot ask the leader: " + leader.error().text);
  }
  print_top(session, own);
  return outcome;
}

constexpr Command kTopCommands[] = {
    {".top", "[FIGURE] [N] | reset",
     "Show the N statements that cost the leader and the connected node the most:\n"
     "by writer, time, idle, calls, rows, full_scans, pages or conflicts",
     0, 2, top},
};

}  // namespace

std::span<const Command> top_commands() {
  return kTopCommands;
}

}  // namespace lockstep::shell
