#include "sim/cli/results.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <string_view>
#include <utility>

#include "sim/check/history/printable.h"
#include "sim/plan/fault_names.h"
#include "sim/run/plan_settings.h"

namespace lockstep::sim {
namespace {

// Text for an XML element or a quoted attribute. XML 1.0 cannot represent control characters,
// invalid UTF-8, U+FFFE or U+FFFF at all, so those are spelled out with backslashes.
std::string xml_text(std::string_view text) {
  constexpr std::pair<std::string_view, std::string_view> kEscapes[] = {
      {"&", "&amp;"},
      {"<", "&lt;"},
      {">", "&gt;"},
      {"\"", "&quot;"},
      {"\xef\xbf\xbe", "\\ufffe"},
      {"\xef\xbf\xbf", "\\uffff"}};
  const std::string printable = check::printable_lines(text);
  std::string out;
  for (std::string_view rest = printable; !rest.empty();) {
    const auto* escape = std::ranges::find_if(
        kEscapes, [rest](const auto& each) { return rest.starts_with(each.first); });
    const bool plain = escape == std::end(kEscapes);
    out += plain ? rest.substr(0, 1) : escape->second;
    rest.remove_prefix(plain ? 1 : escape->first.size());
  }
  return out;
}

std::string junit_failure(std::string_view name, std::string_view type, std::string_view body,
                          std::string_view test = {}) {
  return fmt::format(
      "    <testcase classname=\"lockstep-sim\" name=\"{0}\">\n"
      "      <failure type=\"{1}\" message=\"{1}{3}\">{2}</failure>\n"
      "    </testcase>\n",
      name, xml_text(type), xml_text(body), test.empty() ? "" : " in " + xml_text(test));
}

boost::json::object failure_json(std::uint64_t seed, const FailedSeed& failed,
                                 const SimOptions& options) {
  boost::json::object out;
  out["seed"] = seed;
  out["invariant"] = check::printable(failed.violation.rule);
  if (!failed.violation.place.empty()) out["place"] = check::printable(failed.violation.place);
  out["time_us"] = failed.violation.when.time_since_epoch() / microseconds(1);
  out["details"] = check::printable_lines(failed.violation.text);
  out["hash"] = fmt::format("{:016x}", failed.hash);
  out["settings"] = check::printable_lines(failed.settings);
  out["replay"] = check::printable(replay_command(options, seed));
  out["report"] = check::printable_lines(failed.report);
  if (!failed.file.empty()) out["report_file"] = check::printable(failed.file);
  if (!failed.plan_file.empty()) out["plan_file"] = check::printable(failed.plan_file);
  if (failed.is_from_record)
    for (const char* const unknown : {"time_us", "hash", "settings"}) out.erase(unknown);
  return out;
}

boost::json::object plan_json(const SweepResults& results, const SimOptions& options) {
  boost::json::object out;
  out["file"] = check::printable(options.replay_file);
  out["faults"] = count_faults(*options.plan);
  out["operations"] = count_operations(*options.plan);
  if (options.plan->hash) out["identical"] = *options.plan->hash == results.totals.last_hash;
  if (options.plan->hash) out["comparison"] = results.divergence;
  return out;
}

}  // namespace

std::string results_json(const SweepResults& results, const SimOptions& options) {
  const SweepReport& totals = results.totals;
  boost::json::object out;
  out["ok"] = results.ok();
  out["first_seed"] = options.first_seed;
  out["last_seed"] = options.last_seed;
  out["seeds_run"] = totals.seeds;
  out["seeds_failed"] = results.failed.size();
  out["virtual_time_us"] = totals.virtual_time.count();
  out["events"] = totals.events;
  out["faults"] = totals.strikes;
  if (options.single) out["hash"] = fmt::format("{:016x}", totals.last_hash);
  if (options.plan) out["plan"] = plan_json(results, options);
  if (!options.causality_json.empty())
    out["causality"] = boost::json::parse(options.causality_json);
  boost::json::array unexercised;
  for (const std::string& name : results.unexercised) {
    const std::string_view former = fault_names(name).seed;
    unexercised.emplace_back(former.empty() ? std::string_view(name) : former);
  }
  out["unexercised"] = std::move(unexercised);
  out["never_reached"] =
      boost::json::array(results.never_reached.begin(), results.never_reached.end());
  if (results.not_run) {
    const std::vector<std::string> ranges = results.not_run->words();
    out["missing"] = boost::json::array(ranges.begin(), ranges.end());
  }
  boost::json::array warnings;
  for (const auto& [position, text] : totals.warnings) warnings.emplace_back(text);
  out["warnings"] = std::move(warnings);
  boost::json::array failures;
  for (const auto& [seed, failed] : results.failed)
    failures.push_back(failure_json(seed, failed, options));
  out["failures"] = std::move(failures);
  return boost::json::serialize(out) + "\n";
}

std::string results_junit(const SweepResults& results, const SimOptions& options) {
  std::vector<std::uint64_t> seeds = results.passed;
  for (const auto& [seed, failed] : results.failed) seeds.push_back(seed);
  std::ranges::sort(seeds);
  const std::size_t gaps = results.unexercised.empty() ? 0 : 1;
  std::string xml = fmt::format(
      "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
      "<testsuites tests=\"{0}\" failures=\"{1}\" errors=\"0\">\n"
      "  <testsuite name=\"lockstep-sim seeds {2}..{3}\" tests=\"{0}\" failures=\"{1}\" "
      "errors=\"0\">\n",
      seeds.size() + gaps, results.failed.size() + gaps, options.first_seed, options.last_seed);
  for (const std::uint64_t seed : seeds) {
    const std::string name =
        options.plan ? xml_text("plan " + options.replay_file) : fmt::format("seed {}", seed);
    const auto failed = results.failed.find(seed);
    xml += failed == results.failed.end()
               ? fmt::format("    <testcase classname=\"lockstep-sim\" name=\"{}\"/>\n", name)
               : junit_failure(name, failed->second.violation.rule, failed->second.report,
                               failed->second.test);
  }
  if (gaps > 0)
    xml += junit_failure(
        fmt::format("coverage of seeds {}..{}", options.first_seed, options.last_seed),
        "incomplete coverage",
        fmt::format("the sweep never exercised: {}\n", fmt::join(results.unexercised, "; ")));
  return xml + "  </testsuite>\n</testsuites>\n";
}

}  // namespace lockstep::sim
