#include "shell/session/session.h"

#include <poll.h>
#include <unistd.h>

#include <cstdio>
#include <utility>

#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

// Rows of one statement, kept.
class Kept final : public Results {
 public:
  std::vector<Json> rows;
  void begin_rows(const Json&) override {}
  void row(const Json& cells) override { rows.push_back(cells); }
  Status statement(const Json& result) override {
    const auto error = result.text_of("error");
    if (!error.empty()) return fail(Errc::invalid, std::string(error));
    return {};
  }
};

}  // namespace

Session::Session(client::NodesOptions options, Settings initial, bool colours)
    : settings(std::move(initial)), nodes(std::move(options)), output(colours) {}

bool Session::is_interrupted() const {
  pollfd entry{stop, POLLIN, 0};
  return stop >= 0 && ::poll(&entry, 1, 0) == 1;
}

void Session::report_error(std::string_view what) {
  report("Error: ", what);
}

void Session::report_failure(const Error& error) {
  report("ERR! ", error.text);
}

// rqlite's shell has errors among the results.
void Session::report(const char* kind, std::string_view what) {
  ++failures_;
  const std::string text = kind + harmless(what) + place + '\n';
  if (settings.rqlite) return output.write(Colour::red, text);
  (void)output.flush();
  const bool coloured = output.is_coloured() && ::isatty(STDERR_FILENO) == 1;
  std::fputs((coloured ? in_colour(Colour::red, text) : text).c_str(), stderr);
}

void Session::note(std::string_view text) {
  (void)output.flush();
  std::fprintf(stderr, "%s\n", harmless(text).c_str());
}

Result<client::Answer> Session::ask(const client::Request& request, client::Repeat repeat,
                                    const client::Receiver& receiver) {
  TRY_ASSIGN(client::Answer answer, nodes.ask(request, patience(), repeat, receiver));
  if (answer.status != 200) return fail(Errc::refused, answered(answer));
  return answer;
}

Result<client::Answer> Session::ask_node(const HostPort& node, bool https,
                                         const client::Request& request) const {
  client::NodesOptions options = nodes.options();
  if (options.https && !https)
    return fail(Errc::refused, to_string(node) + " speaks http, which is not encrypted");
  options.https = https;
  options.hosts = {node};
  return client::Nodes(std::move(options)).ask(request, patience(), client::Repeat::here);
}

Result<Json> Session::get_json(const std::string& target) {
  TRY_ASSIGN(const client::Answer answer, ask({.target = target}, client::Repeat::safely));
  return parse_json(answer.body);
}

Status Session::send(const Batch& batch, Results& results) {
  client::Request request{.method = "POST", .target = batch.path};
  request.headers.emplace_back("Content-Type", "application/json");
  for (const std::string& each : batch.statements)
    request.body += (request.body.empty() ? '[' : ',') + each;
  request.body += ']';
  ResultsReader reader(results);
  const client::Receiver receiver = [&](const client::Answer&, std::string_view piece) {
    return reader.put(piece);
  };
  const auto answer = ask(request, batch.repeat, receiver);
  if (answer) return reader.finish();
  Error error = answer.error();
  if (error.code == Errc::unknown) {
    error.text = "no answer from " + to_string(nodes.present()) + ": " + error.text;
    if (batch.repeat == client::Repeat::never) error.text += "; it may or may not take effect";
  }
  return std::unexpected(std::move(error));
}

Result<std::vector<Json>> Session::rows_of(const std::string& sql) {
  Kept kept;
  TRY(send({.path = "/db/query?level=" + settings.level,
            .statements = {json_quoted(sql)},
            .repeat = client::Repeat::safely},
           kept));
  return std::move(kept.rows);
}

std::string answered(const client::Answer& answer) {
  const std::string_view text = trimmed(answer.body);
  if (answer.status == 401) return "unauthorized" + (text.empty() ? "" : ": " + std::string(text));
  std::string what = "the node answers " + std::to_string(answer.status);
  if (!text.empty()) what += ": " + std::string(text);
  return what;
}

std::string url_escaped(std::string_view text) {
  constexpr char kHex[] = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool plain = (byte >= '0' && byte <= '9') || ((byte | 32) >= 'a' && (byte | 32) <= 'z') ||
                       c == '-' || c == '_' || c == '.' || c == '~';
    if (plain) {
      out += c;
    } else {
      out += '%';
      out += kHex[byte >> 4];
      out += kHex[byte & 15];
    }
  }
  return out;
}

}  // namespace lockstep::shell
