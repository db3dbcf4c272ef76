#include "shell/session/session.h"

#include <poll.h>
#include <unistd.h>

#include <cstdio>
#include <utility>

#include "base/utf8.h"
#include "client/answer_outcome.h"
#include "shell/session/ready_node.h"
#include "shell/util/input_file.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr Duration kUsualRetryTime = seconds(30);
constexpr char kMayTakeEffect[] = "; it may or may not take effect";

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

// Names the flags that deal with a TLS error.
std::string tls_advice(std::string_view error, const tls::Settings& tls) {
  if (error.contains("wrong version number")) return "; use http:// instead of https://";
  if (error.contains("its certificate")) {
    if (error.contains("mismatch"))
      return "; connect by a name or address that the certificate lists";
    if (error.contains("expired") || error.contains("not yet valid"))
      return "; check the clock, or renew the node's certificate";
    return "; give the CA certificate that signed it with -c FILE";
  }
  if (!error.contains("alert") || !(error.contains("certificate") || error.contains("unknown ca")))
    return {};
  return tls.cert_file.empty()
             ? "; the node requires a client certificate: use -d FILE -k FILE"
             : "; the node does not accept the client certificate " + tls.cert_file;
}

std::string_view permission_for(std::string_view path) {
  if (path.starts_with("/db/query")) return "query";
  if (path.starts_with("/db/execute")) return "execute";
  return path.starts_with("/db/request") ? "query and execute" : "";
}

}  // namespace

Session::Session(client::NodesOptions options, Settings initial, bool colours)
    : settings(std::move(initial)), nodes(std::move(options)), output(colours) {}

bool Session::is_interrupted() const {
  pollfd entry{stop, POLLIN, 0};
  return stop >= 0 && ::poll(&entry, 1, 0) == 1;
}

std::optional<bool> Session::foreign_keys() const {
  const client::Statement* const setting = client::find_pragma(pragmas, "foreign_keys");
  return setting != nullptr ? std::optional(setting->turns_on) : std::nullopt;
}

bool Session::is_query_only() const {
  const client::Statement* const setting = client::find_pragma(pragmas, "query_only");
  return setting != nullptr && setting->turns_on;
}

std::vector<std::string> Session::repeated_pragmas(bool only_reads) const {
  std::vector<std::string> texts;
  for (const client::Statement& each : pragmas)
    if (each.pragma != "foreign_keys" && each.pragma != "query_only" &&
        !(only_reads && each.pragma == "analysis_limit"))
      texts.push_back(each.sql);
  return texts;
}

client::Patience Session::statement_patience() const {
  if (settings.has_timeout || settings.rqlite) return patience();
  return {settings.timeout, stop, [this] {
            const auto health =
                ask_node(nodes.present(), nodes.options().https, {.target = "/health"});
            return health && health->status == 200;
          }};
}

Duration Session::retry_time() const {
  return settings.has_timeout && settings.timeout > Duration{} ? settings.timeout : kUsualRetryTime;
}

void Session::report_error(std::string_view what) {
  report("Error: ", what);
}

void Session::report_failure(const Error& error) {
  const std::string advice =
      nodes.options().https ? tls_advice(error.text, nodes.options().tls) : "";
  report(settings.rqlite ? "ERR! " : "Error: ", error.text + advice);
}

// rqlite's shell has errors among the results.
void Session::report(const char* kind, std::string_view what) {
  ++failures_;
  const std::string text = kind + harmless_line(std::string(what) + place) + '\n';
  if (settings.rqlite) return output.write(Colour::red, text);
  output.push();
  const bool coloured = output.is_coloured() && ::isatty(STDERR_FILENO) == 1;
  std::fputs((coloured ? in_colour(Colour::red, text) : text).c_str(), stderr);
}

void Session::note(std::string_view text) {
  output.push();
  std::fprintf(stderr, "%s\n", harmless_line(text).c_str());
}

Result<client::Answer> Session::ask(const client::Request& request, client::Repeat repeat,
                                    const client::Receiver& receiver) {
  has_sent_write = has_sent_write || request.method != "GET";
  TRY_ASSIGN(client::Answer answer, nodes.ask(request, patience(), repeat, receiver));
  if (answer.status != 200) return fail(Errc::refused, refusal(answer));
  return answer;
}

Result<client::Answer> Session::ask_node(const HostPort& node, bool https,
                                         const client::Request& request) const {
  client::NodesOptions options = nodes.options();
  if (options.https && !https)
    return fail(Errc::refused,
                to_string(node) + " uses plain HTTP; skipped because this session uses HTTPS");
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
  // A mistake that has a commit of its own can be undone alone.
  request.headers.emplace_back("X-Lockstep-Options",
                               settings.rqlite ? "own-commit" : "own-commit, stored-values");
  for (const std::string& each : batch.statements)
    request.body += (request.body.empty() ? '[' : ',') + each;
  request.body += ']';
  if (!is_valid_utf8(request.body))
    return fail(Errc::invalid, std::string("an argument ") + kNotUtf8);
  ResultsReader reader(results, settings.blob_array);
  const bool may_write = batch.repeat == client::Repeat::never;
  // A response that cannot be read says nothing about the write.
  const auto checked = [&](Status read) {
    if (!read && may_write && !reader.was_stopped())
      read = fail(Errc::unknown, read.error().text + kMayTakeEffect);
    return read;
  };
  Status read;
  const client::Receiver receiver = [&](const client::Answer&, std::string_view piece) {
    return read = checked(reader.put(piece));
  };
  const auto attempt = [&]() -> Result<client::Answer> {
    if (batch.is_keyed) return send_keyed(*this, request, batch.cluster, batch.on_proxy_limit);
    const auto once = [&] {
      return nodes.ask(request, statement_patience(), batch.repeat, receiver);
    };
    auto answer = batch.if_not_ready == IfNotReady::wait ? ask_when_ready(*this, once) : once();
    if (answer || !read) return answer;
    return std::unexpected(without_response(std::move(answer).error(), may_write));
  };
  has_sent_write = has_sent_write || may_write;
  auto answer = attempt();
  if (answer && answer->status == kUnauthorized && !batch.narrower_path.empty()) {
    request.target = batch.narrower_path;
    answer = attempt();
  }
  TRY(answer);
  const std::string_view permission = permission_for(request.target);
  if (answer->status != 200 && may_write)
    return std::unexpected(failure_of(*answer, {}, permission));
  if (answer->status != 200)
    return std::unexpected(Error{.code = Errc::refused,
                                 .text = refusal(*answer, permission),
                                 .reason = client::outcome_of(*answer).reason});
  if (batch.is_keyed) TRY(receiver(*answer, answer->body));
  const Status end = reader.finish();
  if (end || !may_write || reader.was_stopped()) return end;
  if (end.error().code != Errc::refused) return checked(end);
  return std::unexpected(failure_of(*answer, end.error().text));
}

Error Session::failure_of(const client::Answer& answer, std::string_view top_level_error,
                          std::string_view permission) const {
  const WriteOutcome outcome = client::outcome_of(answer, top_level_error);
  Error error{
      .code = Errc::refused,
      .text = answer.status == 200 ? std::string(top_level_error) : refusal(answer, permission),
      .reason = outcome.reason};
  if (outcome.effect == Effect::executed && outcome.reason != Reason::left_open)
    error.code = Errc::exists;
  if (outcome.effect != Effect::unknown) return error;
  error.code = Errc::unknown;
  if (!error.text.ends_with(kMayTakeEffect) && outcome.reason != Reason::key_expired)
    error.text += kMayTakeEffect;
  return error;
}

Status Session::first_failure_in(const client::Answer& answer) const {
  FirstError errors;
  ResultsReader reader(errors);
  Status read = reader.put(answer.body);
  if (read) read = reader.finish();
  if (read || errors.failed) return read;
  if (read.error().code != Errc::refused)
    return fail(Errc::unknown, read.error().text + kMayTakeEffect);
  return std::unexpected(failure_of(answer, read.error().text));
}

Error Session::without_response(Error error, bool may_write) const {
  if (error.code != Errc::unknown) return error;
  error.text = "no response from " + to_string(nodes.present()) + ": " + error.text;
  if (may_write) error.text += kMayTakeEffect;
  return error;
}

Result<std::vector<Json>> Session::rows_of(const std::string& sql, const std::string& level,
                                           IfNotReady if_not_ready) {
  Kept kept;
  TRY(send({.path = "/db/query?level=" + (level.empty() ? settings.level : level),
            .statements = {json_string(sql)},
            .repeat = client::Repeat::safely,
            .if_not_ready = if_not_ready},
           kept));
  return std::move(kept.rows);
}

std::string Session::refusal(const client::Answer& answer, std::string_view permission) const {
  const std::string body(trimmed(answer.body));
  const std::string detail = body.empty() ? "" : ": " + body;
  if (answer.status != kUnauthorized)
    return "the node returned HTTP " + std::to_string(answer.status) + detail;
  if (settings.rqlite) return "unauthorized" + detail;
  const std::string& credentials = nodes.options().credentials;
  if (credentials.empty()) return "unauthorized: the node requires a login; use -u USER:PASSWORD";
  return "unauthorized: the user name or password is wrong, or user " +
         quoted_name(credentials.substr(0, credentials.find(':'))) + " lacks permission" +
         (permission.empty() ? " for this command" : " (needed: " + std::string(permission) + ')');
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
