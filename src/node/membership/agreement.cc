#include "node/membership/agreement.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"

namespace lockstep::node {
namespace {

constexpr Duration kAgreementInterval = seconds(1);

}  // namespace

Agreement::Agreement(env::Env env, const NodeOptions& options, Consensus& consensus,
                     const Directory& directory, MembershipDesk& desk)
    : env_(env),
      options_(options),
      consensus_(consensus),
      directory_(directory),
      desk_(desk),
      ticker_(env, kAgreementInterval, [this] { look(); }) {}

void Agreement::start() {
  ticker_.start();
}

std::optional<ClusterSettings> Agreement::in_force() const {
  return settings_of(consensus_.core().membership());
}

void Agreement::look() {
  std::string now = differs();
  if (now != said_ && !now.empty()) env_.log.write(LogLevel::warning, "settings", now);
  said_ = std::move(now);
  if (consensus_.core().role() != raft::Role::leader) return;
  const ClusterSettings own = own_settings(options_);
  const auto settings = in_force();
  if (!settings) return settle(own);
  if (settings->fingerprint != own.fingerprint && all_have(own.fingerprint))
    settle({own.fingerprint, settings->foreign_keys});
}

// What fails is tried again when it looks again.
void Agreement::settle(const ClusterSettings& settings) {
  if (std::exchange(settling_, true)) return;
  desk_.change_settings(encode(settings),
                        life_.guard([this](const Status&) { settling_ = false; }));
}

bool Agreement::all_have(std::uint64_t fingerprint) const {
  return std::ranges::all_of(consensus_.core().membership().members, [&](const auto& member) {
    if (member.id == options_.self) return options_.fingerprint == fingerprint;
    const auto* entry = directory_.find(member.id);
    return entry != nullptr && directory_.reachable(member.id) && entry->fingerprint == fingerprint;
  });
}

void Agreement::enforce_foreign_keys(bool on, std::move_only_function<void(Status)> done) {
  auto settings = in_force();
  if (!settings)
    return done(fail(Errc::refused, "the cluster settings are not initialized yet; try again"));
  settings->foreign_keys = on;
  desk_.change_settings(encode(*settings), std::move(done));
}

bool Agreement::is_settled() const {
  const auto settings = in_force();
  return settings && settings->fingerprint == options_.fingerprint;
}

std::string Agreement::differs() const {
  const auto settings = in_force();
  if (!settings) return "";
  std::string text;
  const auto add = [&text](const std::string& more) { text += (text.empty() ? "" : "; ") + more; };
  if (settings->foreign_keys != options_.database.foreign_keys)
    add(std::string("the cluster ") + (settings->foreign_keys ? "enforces" : "does not enforce") +
        " foreign keys, so -fk on this node is ignored (change the setting with POST /settings)");
  if (settings->fingerprint != options_.fingerprint)
    add("this node's SQL engine fingerprint " + fingerprint_text(options_.fingerprint) +
        " differs from the cluster's " + fingerprint_text(settings->fingerprint) +
        ", so replicas may diverge: install the same version on all members");
  std::string others;
  for (const auto& member : consensus_.core().membership().members) {
    const auto* entry = directory_.find(member.id);
    if (member.id == options_.self || entry == nullptr) continue;
    if (entry->fingerprint != settings->fingerprint)
      others += (others.empty() ? "" : ", ") + member.id.value + " (" + entry->version + ")";
  }
  if (!others.empty())
    add("these members have a different SQL engine fingerprint than the cluster and may diverge: " +
        others);
  return text;
}

}  // namespace lockstep::node
