#include "sim/features/admin/admin_client.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "api/http/cross_site.h"
#include "base/base64.h"
#include "sim/features/admin/marked_writes.h"
#include "sim/features/admin/membership_watch.h"
#include "sim/features/admin/permission_table.h"
#include "sim/features/admin/probe.h"
#include "sim/features/admin/statistics_oracle.h"
#include "sim/features/admin/users.h"
#include "sim/machine/cause_ledger.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/committed_log.h"

namespace lockstep::sim {
namespace {

constexpr Duration kProbeTimeout = seconds(3);
constexpr std::uint64_t kProbePauseMaxMs = 700;
constexpr std::uint64_t kOverlapMaxUs = 15'000;
constexpr std::uint64_t kTransferPauseMaxMs = 12'000;
// Each is kept until the end of the run.
constexpr unsigned kBackupsMax = 4;
constexpr Rule kPermissionRule{"permission check is wrong"};

std::string draw_authorization(Rng& rng, const Login& login) {
  const std::string both = login.user + ':' + login.password;
  std::string encoded;
  append_base64(encoded, both);
  return one_of(rng,
                {"Basic " + encoded, "basic " + encoded, "Bearer " + both, "Bearer " + encoded});
}

}  // namespace

class AdminClient::Run {
 public:
  explicit Run(World& world)
      : world_(world),
        rng_(world.rng().derive("admin client")),
        watched_(world.size()),
        writes_(world) {
    world.on_step.listen([this](const Machine& machine) { watch(machine); });
    world.on_request.listen([this](std::size_t, const api::Request& request) { arrive(request); });
    world.part<MembershipWatch>();
    watch_statistics(world);
    world.final_checks.emplace_back([this] { finish(); });
  }

  // Requests do not wait for each other, so that they also reach a node that cannot answer.
  void repeat(TimePoint until, std::uint64_t pause_max_ms, void (Run::*act)()) {
    const TimePoint next = world_.now() + milliseconds(rng_.below(pause_max_ms) + 1);
    if (next >= until) return;
    world_.queue().at(next, [this, until, pause_max_ms, act] {
      (this->*act)();
      repeat(until, pause_max_ms, act);
    });
  }

  void send_any() {
    const std::uint64_t choice = rng_.below(24);
    ProbeSender sender = draw_sender();
    if (choice < 6) return send(sender, draw_status_probe(rng_, world_));
    if (choice < 10) return send(sender, draw_protocol_probe(rng_, world_));
    if (choice == 10) return send(sender, draw_operator_probe(rng_));
    if (choice == 11) return send_overlapping(sender, draw_snapshot_probe);
    if (choice == 12) return send_overlapping(sender, draw_settings_probe);
    if (choice < 17) return send(sender, writes_.draw(rng_, sender));
    if (choice == 17) return send_and_cancel(sender);
    const unsigned backups_max = world_.swarm().ballast_bytes > 0 ? 1 : kBackupsMax;
    if (choice == 18 && backups_sent_++ < backups_max) {
      sender.machine = lagging_or(sender.machine);
      return send(sender, draw_backup_probe(rng_));
    }
    if (choice == 19 && rng_.chance(1, 2)) return send(sender, draw_function_probe(rng_));
    send(sender, choice < 22 ? draw_value_probe(rng_) : draw_argument_probe(rng_));
  }

  void send_transfer() {
    const ProbeSender sender = draw_sender();
    send(sender, draw_transfer_probe(rng_, world_));
  }

 private:
  struct Watched {
    bool has_leader = false;
    TimePoint had_leader{};  // The last step that began or ended with one.
    LogIndex readable;
    std::uint64_t openings = 0;  // It grows whenever the node's state has gone back.
    std::uint64_t start = 0;     // Machine::starts() at its last step.
  };
  struct Sent {
    Probe probe;
    std::size_t machine = 0;
    std::optional<Login> login;
    TimePoint at{};
    // These are set when the request arrives.
    LogIndex committed = {};
    LogIndex readable = {};
    LogIndex snapshot = {};
    Term term = {};
    std::uint64_t openings = 0;
    bool was_open = false;
  };

  void watch(const Machine& machine) {
    Watched& watched = watched_[machine.number()];
    watched.start = machine.starts();
    const bool has_leader = machine.node().core().leader().has_value();
    if (std::exchange(watched.has_leader, has_leader) || has_leader)
      watched.had_leader = world_.now();
    const LogIndex readable = machine.node().newest_hash().index;
    if (std::exchange(watched.readable, readable) > readable) ++watched.openings;
  }

  [[nodiscard]] std::uint64_t openings(std::size_t machine) const {
    return watched_[machine].openings + world_.machine(machine).starts();
  }

  // A stale backup can come only from a node that is behind.
  std::size_t lagging_or(std::size_t machine) {
    if (rng_.chance(1, 3)) return machine;
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (world_.machine(i).running() && watched_[i].readable < watched_[machine].readable)
        machine = i;
    return machine;
  }

  ProbeSender draw_sender() {
    ProbeSender sender{.machine = rng_.below(world_.size()), .login = {}};
    if (users_of(world_) != nullptr) sender.login = users_of(world_)->draw_login(rng_);
    return sender;
  }

  // A later request meets the work of an earlier one, and a write commits in between.
  void send_overlapping(const ProbeSender& sender, Probe (*draw)(Rng&, const World&)) {
    send(sender, draw(rng_, world_));
    if (rng_.chance(1, 3)) return;
    send(sender, writes_.draw(rng_, sender));
    for (std::uint64_t left = rng_.between(1, 3); left > 0; --left)
      world_.queue().after(microseconds(rng_.below(kOverlapMaxUs)),
                           [this, sender, draw] { send(sender, draw(rng_, world_)); });
  }

  // Lists the statements while a slow one of this client runs, and cancels it if it is there.
  void send_and_cancel(const ProbeSender& sender) {
    const std::size_t machine = sender.machine;
    auto [probe, mark] = writes_.draw_slow(rng_, sender);
    const std::string scope =
        probe.request.target.starts_with("/db/query") ? "?noleader" : "?timeout=2s";
    send(sender, std::move(probe));
    const auto cancel = [this, machine, scope, own = mark](const Exchange& exchange) {
      if (exchange.fate != Fate::answered || exchange.response.status != 200) return;
      const JsonCheck list(exchange.response.body);
      for (std::size_t i = 0; i < list.size("/statements"); ++i) {
        if (!list.at(fmt::format("/statements/{}/sql", i)).contains(own)) continue;
        const std::string id = list.at(fmt::format("/statements/{}/id", i));
        send({machine, draw_sender().login},
             {.request = http_request("DELETE", "/statements/" + id + scope),
              .statuses = {200, 404, 500}});
      }
    };
    world_.queue().after(milliseconds(rng_.between(1, 15)), [this, machine, scope, cancel] {
      world_.clients().send(machine, http_request("GET", "/statements" + scope), kProbeTimeout,
                            cancel);
    });
  }

  void send(const ProbeSender& sender, Probe probe) {
    const auto& [machine, login] = sender;
    api::Request& request = probe.request;
    request.client = std::make_shared<const std::string>(fmt::format("admin:{}", ++requests_));
    request.headers.emplace_back(kOwnLoginHeader, "");
    if (login) request.headers.emplace_back("authorization", draw_authorization(rng_, *login));
    if (rng_.chance(1, 4)) request.headers.emplace_back("x-request-id", *request.client);
    // Only a node may say this of a request.
    if (rng_.chance(1, 4)) request.headers.emplace_back("lockstep-user", "app");
    const std::string client = *request.client;
    const auto sent = std::make_shared<Sent>(
        Sent{.probe = std::move(probe), .machine = machine, .login = login, .at = world_.now()});
    under_way_[client] = sent;
    world_.clients().send(
        machine, sent->probe.request, kProbeTimeout,
        [this, sent](const Exchange& exchange) { follow_up(*sent, exchange); },
        [this, sent](const api::Response& response) { judge(*sent, response); });
  }

  void arrive(const api::Request& request) {
    const auto found = under_way_.extract(request.client != nullptr ? *request.client : "");
    if (found.empty()) return;
    Sent& sent = *found.mapped();
    sent.committed = LogIndex{world_.raft_oracle().committed().size()};
    sent.openings = openings(sent.machine);
    const Machine& machine = world_.machine(sent.machine);
    if (!machine.running()) return;
    sent.was_open = watched_[sent.machine].start == machine.starts();
    sent.readable = machine.node().newest_hash().index;
    sent.snapshot = machine.node().status().durable;
    sent.term = machine.node().core().term();
  }

  void follow_up(const Sent& sent, const Exchange& exchange) {
    if (!sent.probe.follow_up || exchange.fate != Fate::answered) return;
    ProbeSender next = draw_sender();
    if (rng_.chance(1, 2)) next.login = sent.login;
    if (auto probe = sent.probe.follow_up(exchange.response, next)) send(next, std::move(*probe));
  }

  void judge(const Sent& sent, const api::Response& response) {
    const Machine& machine = world_.machine(sent.machine);
    if (!machine.running() || response.is_broken) return;
    const Probe& probe = sent.probe;
    const auto check = [&](PlacedRule rule, const std::string& problem) {
      world_.violations().judged(rule);
      if (problem.empty()) return;
      world_.violations().report(
          world_.now(), rule,
          fmt::format("{} {:.200} on {}{}: {}. The response was HTTP {}: {:.300}",
                      probe.request.method, probe.request.target, machine.name(),
                      sent.login ? " as " + sent.login->user : "", problem, response.status,
                      response.body));
    };
    if (users_of(world_) != nullptr) {
      check(kPermissionRule, check_permission(sent, response));
      check("audit log is wrong", check_audit(sent, response));
      if (response.status == 401 || response.status == 403) return;
    }
    check("response breaks the HTTP API", check_envelope(sent, response));
    if (!probe.check) return;
    const Watched& watched = watched_[sent.machine];
    const bool is_same_opening = openings(sent.machine) == sent.openings;
    check(probe.rule,
          probe.check({.world = world_,
                       .machine = machine,
                       .response = response,
                       .backups = backups_,
                       .committed_before = sent.committed,
                       .readable_before = is_same_opening ? sent.readable : LogIndex{},
                       .snapshot_before = is_same_opening ? sent.snapshot : LogIndex{},
                       .term_before = sent.term,
                       .knew_leader = watched.has_leader || watched.had_leader >= sent.at ||
                                      machine.node().core().leader().has_value(),
                       .sent = sent.at}));
  }

  [[nodiscard]] bool permits(std::size_t machine, const Sent& sent) const {
    return sent.probe.is_misaddressed ||
           is_permitted(sent.probe.request, users_of(world_)->grants(machine, sent.login));
  }

  [[nodiscard]] bool is_forged(const Sent& sent) const {
    for (const auto& [name, value] : sent.probe.request.headers)
      if (name == api::kForeignOriginHeader)
        return sent.login && value != users_of(world_)->allowed_origin();
    return false;
  }

  // Whether the node may have answered 503 before it had looked at the request's permission.
  [[nodiscard]] bool may_refuse_unseen(const Sent& sent) const {
    return !sent.was_open || world_.trace().causes().has_lasted(CauseKind::full_password_queue,
                                                                {sent.machine}, sent.at);
  }

  [[nodiscard]] std::string check_permission(const Sent& sent,
                                             const api::Response& response) const {
    const unsigned status = response.status;
    if (status == 503 && may_refuse_unseen(sent) &&
        excluded("permissions of requests that get 503"))
      return "";
    if (is_forged(sent)) return status == 403 ? "" : "another site's page sent it; expected 403";
    if (!permits(sent.machine, sent))
      return status == 401 ? "" : "the node's users file does not allow it; expected 401";
    if (status == 403) return "it has no foreign origin with credentials";
    if (status == 503) return "";  // No node has served it.
    const std::string served_by = header_of(response, "X-Rqlite-Served-By");
    bool any_forbids = false;
    for (std::size_t i = 0; i < world_.size(); ++i) {
      if (permits(i, sent)) continue;
      any_forbids = true;
      // Addresses may have been swapped, so the host name identifies a node only without that.
      if (served_by == world_.machine(i).raft_address() &&
          served_by.starts_with(world_.machine(i).name()))
        return world_.machine(i).name() + " served it, although its users file does not allow it";
    }
    // Hrana has one message for both refusals.
    const bool may_be_refused =
        any_forbids && (response.body.starts_with("remote ") || sent.probe.is_hrana);
    return status != 401 || may_be_refused ? "" : "the users file allows it";
  }

  std::string check_audit(const Sent& sent, const api::Response& response) {
    const api::Request& request = sent.probe.request;
    const std::vector<SimUsers::Audited> events = users_of(world_)->take_audited(*request.client);
    std::vector<SimUsers::Audited> expected;
    if (!sent.probe.is_misaddressed && !is_forged(sent)) {
      const bool allowed = permits(sent.machine, sent);
      const std::string_view kind = allowed ? audit_kind_of(request) : "login";
      if (!kind.empty())
        expected.push_back(
            {.machine = sent.machine,
             .kind = std::string(kind),
             .user = sent.login ? sent.login->user : "",
             .what = request.method + ' ' + request.target.substr(0, request.target.find('?')),
             .allowed = allowed});
    }
    if (events == expected ||
        (events.empty() && response.status == 503 && may_refuse_unseen(sent) &&
         excluded("audit events of requests that get 503")))
      return "";
    const auto text = [](const std::vector<SimUsers::Audited>& list) {
      std::string out;
      for (const SimUsers::Audited& each : list)
        out += fmt::format("[{}, {}, {}, {}]", each.kind, each.user, each.what, each.allowed);
      return out.empty() ? "nothing" : out;
    };
    return fmt::format("the audit log has {}, expected {}", text(events), text(expected));
  }

  [[nodiscard]] std::string check_envelope(const Sent& sent, const api::Response& response) const {
    const Probe& probe = sent.probe;
    const bool is_stop_reported =
        probe.request.target == "/health" && world_.machine(sent.machine).stopping();
    if (response.status == 503 &&
        (!probe.is_local || is_stop_reported || may_refuse_unseen(sent)) &&
        excluded("administrative requests that get 503"))
      return "";
    if (std::ranges::count(probe.statuses, response.status) == 0)
      return fmt::format("expected HTTP {}", fmt::join(probe.statuses, " or "));
    const auto id =
        std::ranges::find(probe.request.headers, "x-request-id", &api::Headers::value_type::first);
    const std::pair<const char*, std::string> headers[] = {
        {"X-Request-Id", id == probe.request.headers.end() ? "" : id->second},
        {"X-Rqlite-Version", "sim"},
        {"Access-Control-Allow-Origin",
         users_of(world_) != nullptr ? users_of(world_)->allowed_origin() : ""}};
    for (const auto& [name, expected] : headers)
      if (const std::string value = header_of(response, name); value != expected)
        return fmt::format("{} is '{}', expected '{}'", name, value, expected);
    return "";
  }

  void finish() {
    writes_.judge();
    sql::DatabaseOptions options = world_.swarm().node.database;
    options.seed = 1;
    backups_.judge(world_.violations(), world_.now(),
                   committed_entries(world_.raft_oracle(), world_.wire_oracle()), options);
  }

  World& world_;
  Rng rng_;
  std::vector<Watched> watched_;
  MarkedWrites writes_;
  std::map<std::string, std::shared_ptr<Sent>> under_way_;  // By api::Request::client.
  BackupOracle backups_;
  std::uint64_t requests_ = 0;
  unsigned backups_sent_ = 0;
};

AdminClient::AdminClient(World& world) : world_(world) {}
AdminClient::~AdminClient() = default;

AdminClient::Run& AdminClient::run() {
  if (!run_) run_ = std::make_unique<Run>(world_);
  return *run_;
}

void AdminClient::start(TimePoint until) {
  run().repeat(until, kProbePauseMaxMs, &Run::send_any);
}

void AdminClient::start_transfers(TimePoint until) {
  run().repeat(until, kTransferPauseMaxMs, &Run::send_transfer);
}

}  // namespace lockstep::sim
