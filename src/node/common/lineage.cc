#include "node/common/lineage.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/bugs.h"

namespace lockstep::node {
namespace {

constexpr std::string_view kLineageFolder = "lineage/";
constexpr std::size_t kLineageIdLength = 32;

// A record's name is the verb, a cluster ID, the link and another cluster ID.
struct RecordForm {
  std::string_view verb;
  std::string_view link;

  [[nodiscard]] std::string name(std::string_view first, std::string_view second) const {
    return fmt::format("{}{}{}{}{}", kLineageFolder, verb, first, link, second);
  }

  [[nodiscard]] std::optional<std::pair<std::string, std::string>> parse(
      std::string_view text) const {
    const std::size_t first_at = kLineageFolder.size() + verb.size();
    if (text.size() != first_at + link.size() + (2 * kLineageIdLength)) return std::nullopt;
    const std::string first(text.substr(first_at, kLineageIdLength));
    const std::string second(text.substr(text.size() - kLineageIdLength));
    if ((first + second).find_first_not_of("0123456789abcdef") != std::string::npos ||
        name(first, second) != text)
      return std::nullopt;
    return std::pair(first, second);
  }
};

constexpr RecordForm kRestoreRecord{.verb = "restored-", .link = "-from-"};
constexpr RecordForm kNoticeRecord{.verb = "noticed-", .link = "-by-"};

// The content repeats the name, and is never read.
Status put_record(env::ObjectStore& store, const std::string& prefix, const std::string& name) {
  return store.put(prefix + name, name + "\n");
}

}  // namespace

std::string leader_mark(std::string_view cluster) {
  return fmt::format(".leader-{}", cluster);
}

std::string cloned_mark(std::string_view cluster) {
  return fmt::format(".cloned-{}", cluster);
}

Result<Lineage> Lineage::read(env::ObjectStore& store, const std::string& prefix, int listings) {
  Lineage lineage;
  const auto add = [&](std::string_view key) {
    key.remove_prefix(std::min(prefix.size(), key.size()));
    if (auto pair = kRestoreRecord.parse(key)) lineage.restores_.insert(std::move(*pair));
    if (auto pair = kNoticeRecord.parse(key)) lineage.notices_.insert(std::move(*pair));
    return true;
  };
  for (int listing = 0; listing < listings; ++listing) {
    Status listed = store.list(prefix + std::string(kLineageFolder), "", add);
    // An absent bucket must not look like an absent archive.
    if (!listed && listed.error().code == Errc::not_found) listed.error().code = Errc::io;
    TRY(listed);
  }
  return lineage;
}

Status Lineage::record_restore(env::ObjectStore& store, const std::string& prefix,
                               std::string_view cluster, std::string_view source) {
  if (LOCKSTEP_BUG(restore_not_recorded)) return {};
  return put_record(store, prefix, kRestoreRecord.name(cluster, source));
}

Status Lineage::record_notice(env::ObjectStore& store, const std::string& prefix,
                              const std::string& cluster, const std::string& other) {
  if (notices_.contains({other, cluster})) return {};
  TRY(put_record(store, prefix, kNoticeRecord.name(other, cluster)));
  notices_.emplace(other, cluster);
  return {};
}

std::set<std::string> Lineage::descendants(const std::string& cluster) const {
  std::set<std::string> found;
  for (std::vector<std::string> open{cluster}; !open.empty();) {
    const std::string parent = std::move(open.back());
    open.pop_back();
    for (const auto& [child, source] : restores_)
      if (source == parent && child != cluster && found.insert(child).second) open.push_back(child);
  }
  return found;
}

std::set<std::string> Lineage::successors(const std::string& cluster) const {
  Lineage undisputed = *this;
  std::erase_if(undisputed.restores_,
                [&](const auto& restore) { return notices_.contains({restore.first, cluster}); });
  return undisputed.descendants(cluster);
}

std::set<std::string> Lineage::ancestors(const std::string& cluster) const {
  Lineage reversed;
  for (const auto& [child, source] : restores_) reversed.restores_.emplace(source, child);
  return reversed.descendants(cluster);
}

bool Lineage::is_accused_by(const std::string& cluster, const std::string& witness) const {
  if (!notices_.contains({cluster, witness})) return false;
  std::set<std::string> line = ancestors(cluster);
  if (line.contains(witness)) return true;
  line.insert(cluster);
  std::set<std::string> witness_line = ancestors(witness);
  witness_line.insert(witness);
  return std::ranges::none_of(line, [&](const std::string& ancestor) {
    if (ancestor == cluster || !notices_.contains({witness, ancestor})) return false;
    // A cluster that ran beside its ancestor is no successor, and inherits nothing from it.
    const std::set<std::string> later = descendants(ancestor);
    for (const std::string& each : line)
      if (later.contains(each) && notices_.contains({each, ancestor})) return false;
    // The ancestor must have been there first. Otherwise it may be the copy.
    return later.contains(witness) || std::ranges::none_of(witness_line, [&](const auto& each) {
             return notices_.contains({ancestor, each});
           });
  });
}

std::string Lineage::describe(const std::string& cluster) const {
  std::vector<std::string> facts;
  for (const auto& [child, source] : restores_)
    if (child == cluster) facts.push_back("restored from cluster " + source);
  for (const std::string& other : contemporaries(cluster))
    if (is_accused_by(cluster, other)) facts.push_back("noticed by cluster " + other);
  return fmt::format("{}", fmt::join(facts, ", "));
}

std::set<std::string> Lineage::contemporaries(const std::string& cluster) const {
  std::set<std::string> found;
  for (const auto& [noticed, by] : notices_)
    if (noticed != by && (noticed == cluster || by == cluster))
      found.insert(by == cluster ? noticed : by);
  return found;
}

std::optional<std::string> Lineage::objection(const std::string& chosen, const std::string& other,
                                              bool wants_latest) const {
  const bool has_noticed_other = notices_.contains({other, chosen});
  if (descendants(chosen).contains(other)) {
    // A cluster that runs notices its copies, so this one had ended before the other began.
    if (has_noticed_other || !wants_latest) return std::nullopt;
    return fmt::format(
        "cluster {} has the latest times, but cluster {} was restored from it later, so a clock "
        "may have been wrong",
        chosen, other);
  }
  if (is_accused_by(chosen, other))
    return fmt::format(
        "cluster {} may be a staging copy, because cluster {} ran at the same time and noticed it",
        chosen, other);
  if (!has_noticed_other) return std::nullopt;
  // The source may have been lost and deleted since, and `other` may be its successor.
  for (const auto& [child, source] : restores_)
    if (child == chosen && notices_.contains({chosen, source}))
      return fmt::format(
          "cluster {} may be a staging copy, because it was restored from the running cluster {}, "
          "and cluster {} ran at the same time",
          chosen, source, other);
  return std::nullopt;
}

}  // namespace lockstep::node
