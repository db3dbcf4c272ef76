#include "sim/features/admin/users.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "api/auth/users.h"
#include "api/request/access.h"
#include "base/check.h"
#include "base/hash.h"
#include "sim/machine/cause_ledger.h"
#include "sim/machine/util/draws.h"

namespace lockstep::sim {
namespace {

constexpr auto kPermissionNames = std::to_array<std::string_view>(
    {"query", "execute", "load", "backup", "snapshot", "remove", "leader-ops", "status", "ready",
     "ui", "join", "join-read-only", "join-read-replica"});
constexpr std::size_t kDrawnUsers = 4;

Login application_login() {
  return {.user = "app", .password = "the app's: password"};
}

Login joining_login(bool voter) {
  return {.user = voter ? "voter" : "replica", .password = "to join"};
}

// Stands in for crypt(3), which belongs to the host. The result has the form of SHA-256 crypt.
std::string simulated_crypt(std::string_view password) {
  return fmt::format("$5$salt${:043x}", hash64(password));
}

SimUsers::Grants draw_grants(Rng& rng, unsigned per_100) {
  SimUsers::Grants grants;
  for (const std::string_view name : kPermissionNames)
    if (rng.chance(per_100, 100)) grants.emplace(name);
  return grants;
}

std::string permission_list(const SimUsers::Grants& grants) {
  return grants.empty() ? "[]" : fmt::format(R"(["{}"])", fmt::join(grants, R"(", ")"));
}

}  // namespace

class SimUsers::NodeUsers final : public api::Access, public api::Audit {
 public:
  NodeUsers(SimUsers& all, Machine& machine, const std::string& file, Rng rng)
      : all_(all), machine_(machine), rng_(rng) {
    auto parsed = api::Users::parse(file);
    CHECK(parsed.has_value());
    users_ = std::move(*parsed);
  }

  // As in the server, a hash is compared later, and the queue for that may be full. It never is for
  // the workloads, whose correct password the server would have cached.
  void ask(const api::Rule& rule, std::optional<Login> login, Done done) override {
    const auto verdict = [](bool allowed) { return allowed ? Verdict::allowed : Verdict::denied; };
    const api::Users::Judgement judgement = users_.judge(rule, login);
    if (judgement != api::Users::Judgement::depends)
      return done(verdict(judgement == api::Users::Judgement::allowed));
    if (login->user != application_login().user && rng_.chance(1, 20)) {
      all_.world_.trace().causes().note(CauseKind::full_password_queue, {machine_.number()});
      return done(Verdict::busy);
    }
    const bool fits = users_.hash_for(login->user) == simulated_crypt(login->password);
    machine_.post([later = verdict(fits && users_.may(rule, login->user)),
                   done = std::move(done)]() mutable { done(later); });
  }

  [[nodiscard]] bool may(const api::Rule& rule, std::string_view user) const override {
    return user.empty() ? rule.allows(users_.everybody()) : users_.may(rule, user);
  }

  void note(api::AuditEvent event) override {
    if (event.from.empty()) return;
    all_.audited_[event.from].push_back({.machine = machine_.number(),
                                         .kind = std::string(event.kind),
                                         .user = std::move(event.user),
                                         .what = std::move(event.what),
                                         .allowed = event.allowed});
  }

 private:
  SimUsers& all_;
  Machine& machine_;
  Rng rng_;
  api::Users users_;
};

SimUsers::SimUsers(World& world)
    : world_(world),
      joins_(world.rng().derive("joining logins")),
      logins_{application_login(), joining_login(true), joining_login(false)} {
  Rng rng = world.rng().derive("users");
  if (rng.chance(1, 2)) everybody_ = draw_grants(rng, 15);
  // A stream is then let in without its password, which is checked only for its writes.
  if (rng.derive("public reads").chance(1, 5)) everybody_.emplace("query");
  if (rng.chance(1, 2)) allowed_origin_ = "https://app.example";
  const bool files_differ = rng.chance(1, 2);
  std::map<std::string, Grants> usual{
      {logins_[0].user, {"all"}},
      {logins_[1].user, {"join", "remove"}},
      {logins_[2].user, {rng.chance(1, 2) ? "join-read-only" : "join-read-replica", "remove"}}};
  std::map<std::string, std::string> stored;
  for (const Login& login : logins_) stored[login.user] = login.password;
  Rng forms = rng.derive("forms");
  for (const Login& login : logins_)
    if (forms.chance(1, 4)) stored[login.user] = simulated_crypt(login.password);
  if (forms.chance(1, 2)) usual[logins_[0].user] = draw_grants(forms, 100);
  world.on_faults.listen([this](bool are_on) { has_faults_ = are_on; });
  const std::size_t fixed = logins_.size();
  for (std::size_t i = 0; i < kDrawnUsers; ++i) {
    const Login& login = logins_.emplace_back(
        Login{.user = fmt::format("user{}", i), .password = fmt::format("pass:wörd {}", i)});
    stored[login.user] = rng.chance(1, 3) ? simulated_crypt(login.password) : login.password;
    usual[login.user] = draw_grants(rng, 60);
  }
  for (std::size_t machine = 0; machine < world.size(); ++machine) {
    std::map<std::string, Grants>& own = grants_.emplace_back(usual);
    for (std::size_t i = fixed; files_differ && i < logins_.size(); ++i)
      own[logins_[i].user] = draw_grants(rng, 60);
    std::vector<std::string> entries;
    for (const auto& [user, granted] : own)
      entries.push_back(fmt::format(R"({{"username": "{}", "password": "{}", "perms": {}}})", user,
                                    stored[user], permission_list(granted)));
    if (!everybody_.empty())
      entries.push_back(
          fmt::format(R"({{"username": "*", "perms": {}}})", permission_list(everybody_)));
    nodes_.push_back(std::make_unique<NodeUsers>(*this, world.machine(machine),
                                                 fmt::format("[{}]", fmt::join(entries, ",\n")),
                                                 rng.derive("node", machine)));
  }
}

SimUsers::~SimUsers() = default;

void SimUsers::configure(std::size_t machine, node::NodeOptions& options) {
  if (replacement_ != nullptr) return;
  options.join_as = [this, machine, voter = options.voter] {
    return draw_joining_login(world_.machine(machine), voter);
  };
  options.judge_join = api::judge_of_joins(*nodes_[machine]);
}

// The server reads the login for each attempt, because SIGHUP reloads its file. A node that stops
// uses it to leave the cluster.
Login SimUsers::draw_joining_login(const Machine& machine, bool voter) {
  if (!has_faults_ || machine.stopping() || joins_.chance(1, 3)) return joining_login(voter);
  return draw_login(joins_).value_or(Login{});
}

std::optional<Login> SimUsers::draw_login(Rng& rng) const {
  if (rng.chance(1, 8)) return std::nullopt;
  Login login = logins_[rng.below(logins_.size())];
  if (rng.chance(3, 4)) return login;
  const std::string& right = login.password;
  return one_of<Login>(rng, {{login.user, right + right},
                             {login.user, right.substr(0, right.size() - 1)},
                             {login.user, ""},
                             {login.user, logins_.back().password},
                             {"stranger", right},
                             {"*", ""}});
}

void SimUsers::configure(std::size_t machine, api::HandlerOptions& options) {
  options.access = replacement_ != nullptr ? replacement_ : nodes_[machine].get();
  if (replacement_ != nullptr) return;
  options.audit = nodes_[machine].get();
  options.http_allow_origin = allowed_origin_;
}

void SimUsers::sign(api::Request& request) {
  const auto is_own = [](const auto& header) {
    return header.first == "authorization" || header.first == kOwnLoginHeader;
  };
  if (std::ranges::none_of(request.headers, is_own))
    request.headers.emplace_back("authorization", api::authorization_of(application_login()));
}

SimUsers::Grants SimUsers::grants(std::size_t machine, const std::optional<Login>& login) const {
  Grants all = everybody_;
  for (const Login& known : logins_) {
    if (!login || login->user != known.user || login->password != known.password) continue;
    const Grants& own = grants_[machine].at(known.user);
    all.insert(own.begin(), own.end());
  }
  if (all.contains("all"))
    for (const std::string_view name : kPermissionNames) all.emplace(name);
  return all;
}

std::vector<SimUsers::Audited> SimUsers::take_audited(const std::string& client) {
  auto found = audited_.extract(client);
  return found.empty() ? std::vector<Audited>() : std::move(found.mapped());
}

}  // namespace lockstep::sim
