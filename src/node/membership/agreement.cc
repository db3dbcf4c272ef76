#include "node/membership/agreement.h"

#include <fmt/format.h>

#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kAgreementInterval{"settings_check_interval", seconds(1)};

Error version_too_low(std::string_view setting, wire::ClusterVersion needed,
                      wire::ClusterVersion version) {
  return {Errc::invalid,
          fmt::format("{0} needs cluster version {1}, but the cluster is at version {2}. Upgrade "
                      "every member, then send {{\"cluster_version\": {1}}} to POST /settings",
                      setting, needed, version)};
}

Status check_are_voters(const std::vector<NodeId>& ids, const raft::Membership& membership) {
  for (const NodeId& id : ids) {
    const raft::Member* member = membership.find(id);
    if (member != nullptr && (member->voter || member->set_aside)) continue;
    return fail(Errc::invalid,
                fmt::format("node {} cannot be a preferred leader, because it is not a {}. "
                            "GET /nodes lists the voters",
                            id.value, member == nullptr ? "member" : "voter"));
  }
  return {};
}

}  // namespace

Agreement::Agreement(env::Env env, const NodeOptions& options, Consensus& consensus,
                     Directory& directory, MembershipDesk& desk)
    : env_(env),
      options_(options),
      consensus_(consensus),
      directory_(directory),
      desk_(desk),
      ticker_(env, kAgreementInterval(), [this] { look(); }) {}

void Agreement::start() {
  ticker_.start();
}

ClusterSettings Agreement::in_force() const {
  return settings_of(consensus_.core().membership())
      .value_or(ClusterSettings{.foreign_keys = options_.database.foreign_keys});
}

void Agreement::look() {
  std::string now = differs();
  if (now != said_ && !now.empty()) env_.log.write(LogLevel::warning, "settings", now);
  said_ = std::move(now);
  const auto committed = settings_of(consensus_.committed_membership());
  if (committed && std::exchange(announced_version_, committed->version) != committed->version)
    env_.log.write(LogLevel::info, "settings",
                   fmt::format("the cluster version is {}; this binary supports {}",
                               committed->version, describe(options_.versions)));
  status_changed();
}

// A failed attempt is repeated by look().
void Agreement::status_changed() {
  const raft::Core& core = consensus_.core();
  if (core.role() != raft::Role::leader || settings_of(core.membership())) return;
  if (std::exchange(initializing_, true)) return;
  desk_.change_settings([this] { return in_force(); },
                        life_.guard([this](const Status&) { initializing_ = false; }));
}

void Agreement::change_settings(SettingsChange change, Done done) {
  desk_.change_settings([this, change = std::move(change)] { return changed_by(change); },
                        std::move(done));
}

Result<ClusterSettings> Agreement::changed_by(const SettingsChange& change) const {
  ClusterSettings settings = in_force();
  if ((change.concurrent_transactions || change.stream_foreign_keys) &&
      settings.version < wire::kAttemptsVersion)
    return std::unexpected(version_too_low(
        change.concurrent_transactions ? "concurrent_transactions" : "stream_foreign_keys",
        wire::kAttemptsVersion, settings.version));
  if (change.preferred_leaders) {
    if (settings.version < wire::kLatencyVersion)
      return std::unexpected(
          version_too_low("preferred_leaders", wire::kLatencyVersion, settings.version));
    TRY(check_preferred_leaders(*change.preferred_leaders));
    TRY(check_are_voters(*change.preferred_leaders, consensus_.core().membership()));
    settings.preferred_leaders = *change.preferred_leaders;
  }
  if (change.check_vectors && settings.version < wire::kVectorCheckVersion)
    return std::unexpected(
        version_too_low("check_vectors", wire::kVectorCheckVersion, settings.version));
  if (change.last_backup) {
    CHECK(settings.version >= wire::kLatencyVersion);
    settings.last_backup = *change.last_backup;
  }
  settings.foreign_keys = change.foreign_keys.value_or(settings.foreign_keys);
  if (!settings.concurrent_transactions || !LOCKSTEP_BUG(setting_stays_on))
    settings.concurrent_transactions =
        change.concurrent_transactions.value_or(settings.concurrent_transactions);
  settings.stream_foreign_keys = change.stream_foreign_keys.value_or(settings.stream_foreign_keys);
  settings.check_vectors = change.check_vectors.value_or(settings.check_vectors);
  return settings;
}

void Agreement::record_restore(bool failed, std::optional<bool> foreign_keys, Done done) {
  desk_.change_settings(
      [this, failed, foreign_keys] {
        ClusterSettings settings = in_force();
        settings.restore_failed = failed;
        settings.foreign_keys = foreign_keys.value_or(settings.foreign_keys);
        return settings;
      },
      std::move(done));
}

void Agreement::raise_version(wire::ClusterVersion version, Done done) {
  directory_.probe_versions(
      life_.guard([this, version, probed = consensus_.core().membership().members,
                   done = std::move(done)](const Directory::Versions& support) mutable {
        desk_.change_settings([this, version, probed = std::move(probed),
                               support] { return raised_to(version, probed, support); },
                              std::move(done));
      }));
}

Result<ClusterSettings> Agreement::raised_to(wire::ClusterVersion version,
                                             const std::vector<raft::Member>& probed,
                                             const Directory::Versions& support) const {
  ClusterSettings settings = in_force();
  if (version == settings.version) return settings;
  if (version < settings.version)
    return fail(Errc::invalid,
                fmt::format("the cluster version is {} and cannot be lowered", settings.version));
  if (consensus_.core().membership().members != probed)
    return fail(Errc::refused, "the membership changed during the request; try again");
  std::string outdated;
  std::string silent;
  for (const raft::Member& member : probed) {
    const auto range = support.find(member.id);
    if (range == support.end()) {
      silent += (silent.empty() ? "" : ", ") + member.id.value;
    } else if (!range->second.contains(version)) {
      outdated += fmt::format("{}node {} supports only {}", outdated.empty() ? "" : ", ",
                              member.id.value, describe(range->second));
    }
  }
  const std::string refusal = fmt::format("cannot raise the cluster version to {}: ", version);
  if (!outdated.empty())
    return fail(Errc::invalid, refusal + outdated + ". Upgrade every member first");
  if (!silent.empty() && !LOCKSTEP_BUG(version_raised_unconfirmed))
    return fail(Errc::refused, refusal + "no response from " + silent +
                                   ". Start or remove the unreachable members, then try again");
  settings.version = version;
  return settings;
}

std::string Agreement::differs() const {
  const bool enforced = in_force().foreign_keys;
  const std::string extensions = directory_.extensions().differences();
  if (enforced == options_.database.foreign_keys) return extensions;
  const std::string difference =
      enforced ? "the cluster enforces foreign keys, although this node was started without -fk"
               : "the cluster does not enforce foreign keys, so -fk on this node is ignored";
  return difference + " (change the setting with POST /settings)" +
         (extensions.empty() ? "" : "; " + extensions);
}

}  // namespace lockstep::node
