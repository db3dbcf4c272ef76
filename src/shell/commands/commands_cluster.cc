// Dot-commands about nodes: what they say of themselves, and what they are told to do. Those about
// one node ask the present one and no other.
#include <cstdio>
#include <utility>

#include "shell/commands/commands.h"
#include "shell/commands/shell.h"
#include "shell/output/outline.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

using client::Repeat;
using client::Request;

std::string with_key(std::string path, const Arguments& arguments) {
  if (!arguments.empty()) path += "?key=" + url_escaped(arguments[0]);
  return path;
}

void print(Shell& shell, const std::string& text) {
  Output& output = shell.session().output;
  output.write(output.is_terminal() ? harmless(text) : text);
}

void print_status(Shell& shell, const std::string& text) {
  if (!shell.session().output.quiet) print(shell, text);
}

Status show_here(Shell& shell, const std::string& target) {
  TRY_ASSIGN(const client::Answer answer, shell.session().ask({.target = target}, Repeat::here));
  TRY_ASSIGN(const Json value, parse_json(answer.body));
  print(shell, outline(value));
  return {};
}

Status status(Shell& shell, const Arguments& arguments) {
  return show_here(shell, with_key("/status", arguments));
}

Status expvar(Shell& shell, const Arguments& arguments) {
  return show_here(shell, with_key("/debug/vars", arguments));
}

Status nodes(Shell& shell, const Arguments& arguments) {
  const bool all = !arguments.empty() && same_word(arguments[0], "all");
  if (!arguments.empty() && !all) return fail(Errc::invalid, "usage: .nodes [all]");
  TRY_ASSIGN(const Json found, shell.session().get_json(all ? "/nodes?nonvoters" : "/nodes"));
  print(shell, outline(found));
  return {};
}

Status leader(Shell& shell, const Arguments&) {
  TRY_ASSIGN(const Json found, shell.session().get_json("/nodes"));
  for (std::size_t i = 0; i < found.items.size(); ++i) {
    if (found.items[i].text_of("leader") != "true") continue;
    print(shell, outline(found.items[i]));
    return {};
  }
  return fail(Errc::no_leader, "no leader found");
}

Status extensions(Shell& shell, const Arguments&) {
  TRY_ASSIGN(const Json found, shell.session().get_json("/status?key=extensions"));
  if (const Json* names = found.find("names"))
    for (const Json& name : names->items) print(shell, harmless_line(name.text) + '\n');
  return {};
}

Status ready(Shell& shell, const Arguments&) {
  Session& session = shell.session();
  TRY_ASSIGN(const client::Answer answer,
             session.nodes.ask({.target = "/readyz"}, session.patience(), Repeat::here));
  print(shell, answer.status == 200 ? "ready\n" : "not ready\n");
  return {};
}

Status reap(Shell& shell, const Arguments&) {
  TRY_ASSIGN(const client::Answer answer,
             shell.session().ask({.method = "POST", .target = "/reap"}, Repeat::here));
  TRY_ASSIGN(const Json done, parse_json(answer.body));
  print_status(shell, "snapshots reaped: " + std::string(done.text_of("snapshots_reaped")) +
                          ", WALs checkpointed: " + std::string(done.text_of("wals_checkpointed")) +
                          '\n');
  return {};
}

Status remove_node(Shell& shell, const Arguments& arguments) {
  TRY(shell.session().ask({.method = "DELETE",
                           .target = "/remove",
                           .body = "{\"id\":" + json_string(arguments[0]) + '}'},
                          Repeat::never));
  print_status(shell, "node " + arguments[0] + " removed\n");
  return {};
}

Status snapshot(Shell& shell, const Arguments& arguments) {
  Request request{.method = "POST", .target = "/snapshot"};
  if (!arguments.empty()) request.target += "?trailing_logs=" + url_escaped(arguments[0]);
  Session& session = shell.session();
  TRY_ASSIGN(const client::Answer answer,
             session.nodes.ask(request, session.long_patience(), Repeat::here));
  if (answer.status != 200 && answer.status != 204)
    return fail(Errc::refused, session.refusal(answer));
  print_status(shell, answer.status == 200 ? "snapshot taken\n" : "nothing new to snapshot\n");
  return {};
}

Status step_down(Shell& shell, const Arguments& arguments) {
  Request request{.method = "POST", .target = "/leader?wait=true"};
  if (!arguments.empty()) {
    request.headers.emplace_back("Content-Type", "application/json");
    request.body = "{\"id\":" + json_string(arguments[0]) + '}';
  }
  TRY(shell.session().ask(request, Repeat::never));
  print_status(shell, "leadership transferred\n");
  return {};
}

// What one node says of itself, each page under its address.
std::string dump_of(Shell& shell, const std::string& url) {
  std::string text;
  const auto address = parse_host_port(url.substr(std::min(url.find("//") + 2, url.size())));
  for (const char* path : {"/status?pretty", "/nodes?pretty", "/readyz", "/debug/vars"}) {
    text += "=== " + url + path + "\n";
    if (!address) {
      text += address.error().text + "\n\n";
      continue;
    }
    const auto answer =
        shell.session().ask_node(*address, url.starts_with("https://"), {.target = path});
    text += (answer ? "HTTP " + std::to_string(answer->status) + '\n' + answer->body
                    : answer.error().text) +
            "\n\n";
  }
  return text;
}

Status dump_system(Shell& shell, const Arguments& arguments) {
  TRY_ASSIGN(const Json found, shell.session().get_json("/nodes?nonvoters"));
  std::string text;
  for (const Json& node : found.items)
    text += dump_of(shell, std::string(node.text_of("api_addr")));
  Output file(false);
  TRY(file.redirect(arguments[0]));
  file.write(file.is_terminal() ? harmless(text) : text);
  TRY(file.flush());
  print_status(shell, "system information of " + counted(found.items.size(), "node") +
                          " written to " + arguments[0] + '\n');
  return {};
}

constexpr Command kClusterCommands[] = {
    {".expvar", "[KEY]", "Show the counters of the connected node", 0, 1, expvar},
    {".extensions", "", "Show the names of loaded SQLite extensions", 0, 0, extensions},
    {".leader", "", "Show the leader", 0, 0, leader},
    {".nodes", "[all]", "Show the voters, or all nodes, and whether they are reachable", 0, 1,
     nodes},
    {".ready", "", "Show whether the connected node is ready", 0, 0, ready},
    {".reap", "", "Reap old snapshots on the connected node", 0, 0, reap},
    {".remove", "NODEID", "Remove a node from the cluster", 1, 1, remove_node},
    {".snapshot", "[TRAILING]",
     "Take a snapshot on the connected node, keeping TRAILING log entries", 0, 1, snapshot},
    {".status", "[KEY]", "Show the status of the connected node, or a part of it", 0, 1, status},
    {".stepdown", "[NODEID]", "Transfer leadership, to NODEID if it is given", 0, 1, step_down},
    {".sysdump", "FILE", "Write status, nodes, readiness and counters of all nodes to a file", 1, 1,
     dump_system},
};

}  // namespace

std::span<const Command> cluster_commands() {
  return kClusterCommands;
}

}  // namespace lockstep::shell
