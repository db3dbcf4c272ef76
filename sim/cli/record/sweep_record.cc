#include "sim/cli/record/sweep_record.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <exception>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "sim/check/history/printable.h"

namespace lockstep::sim {
namespace {

namespace json = boost::json;

constexpr std::string_view kFormatKey = "lockstep_sweep_record";
constexpr std::int64_t kFormatVersion = 1;

template <class Strings>
json::array strings_json(const Strings& strings) {
  json::array out;
  for (const std::string& each : strings) out.emplace_back(each);
  return out;
}

json::object without_checksum(const SweepRecord& record) {
  json::object out;
  out[kFormatKey] = kFormatVersion;
  out["version"] = record.build.version;
  out["commit"] = record.build.commit;
  out["sqlite"] = record.build.sqlite;
  out["program"] = record.build.program;
  out["options"] = record.options;
  out["sweep"] = SeedSet(record.sweep).text();
  out["seeds_run"] = record.done.count();
  out["seeds_failed"] = record.failed().count();
  out["done"] = strings_json(record.done.words());
  out["missing"] = strings_json(record.missing().words());
  json::array failures;
  for (const auto& [invariant, group] : record.failures) {
    json::object failure;
    failure["invariant"] = invariant;
    failure["seeds"] = strings_json(group.seeds.words());
    failure["details"] = group.details;
    failure["replay"] = group.replay;
    failures.emplace_back(std::move(failure));
  }
  out["failures"] = std::move(failures);
  out["never_reached"] = strings_json(record.never_reached);
  json::object warnings;
  for (const auto& [position, text] : record.warnings) warnings[std::to_string(position)] = text;
  out["warnings"] = std::move(warnings);
  json::object counts;
  for (const auto& [table, numbers] : record.counts) {
    json::object& row = counts[table].emplace_object();
    for (const auto& [name, number] : numbers) row[name] = number;
  }
  out["counts"] = std::move(counts);
  return out;
}

// Release 0.7.0 computes the checksum from the keys that it knows, so it cannot cover later keys.
void add_unchecked_members(const SweepRecord& record, json::object& out) {
  if (record.cpu_time_us > 0) out["cpu_time_us"] = record.cpu_time_us;
  json::object objections;
  for (const auto& [error, seeds] : record.objections.by_error())
    objections[error] = strings_json(seeds.words());
  if (!objections.empty()) out["objections"] = std::move(objections);
  json::value* failure = out["failures"].as_array().begin();
  for (const auto& [invariant, group] : record.failures) {
    json::object places;
    for (const auto& [place, seeds] : group.places) places[place] = strings_json(seeds.words());
    if (!places.empty()) failure->as_object()["places"] = std::move(places);
    ++failure;
  }
}

std::string checksum_of(const json::object& content) {
  return hex_of(hash64(json::serialize(content)));
}

// These readers throw if a key is missing or a value has the wrong form.
std::string read_string(const json::value& value) {
  return std::string(value.as_string());
}

SeedRange read_range(const json::value& value) {
  // NOLINTNEXTLINE(bugprone-unchecked-optional-access): parse_record() catches the exception.
  return parse_seed_range(value.as_string()).value();
}

SeedSet read_seeds(const json::value& value) {
  SeedSet seeds;
  for (const json::value& word : value.as_array()) seeds.add(read_range(word));
  return seeds;
}

SweepRecord read_members(const json::object& in) {
  SweepRecord record;
  record.build.version = read_string(in.at("version"));
  record.build.commit = read_string(in.at("commit"));
  record.build.sqlite = read_string(in.at("sqlite"));
  record.build.program = read_string(in.at("program"));
  record.options = read_string(in.at("options"));
  record.sweep = read_range(in.at("sweep"));
  record.done = read_seeds(in.at("done"));
  for (const json::value& failure : in.at("failures").as_array()) {
    FailureGroup group;
    group.seeds = read_seeds(failure.at("seeds"));
    group.details = read_string(failure.at("details"));
    group.replay = read_string(failure.at("replay"));
    if (const json::value* const places = failure.as_object().if_contains("places"))
      for (const auto& place : places->as_object())
        group.places[place.key()] = read_seeds(place.value()).shared_with(group.seeds);
    if (!group.seeds.empty()) record.failures[read_string(failure.at("invariant"))] = group;
  }
  for (const json::value& name : in.at("never_reached").as_array())
    record.never_reached.insert(read_string(name));
  for (const auto& warning : in.at("warnings").as_object())
    record.warnings[std::stoull(std::string(warning.key()))] = read_string(warning.value());
  for (const auto& table : in.at("counts").as_object())
    for (const auto& count : table.value().as_object())
      record.counts[table.key()][count.key()] = count.value().to_number<std::uint64_t>();
  if (const json::value* const cpu_time = in.if_contains("cpu_time_us"))
    record.cpu_time_us = cpu_time->to_number<std::uint64_t>();
  if (const json::value* const objections = in.if_contains("objections"))
    for (const auto& each : objections->as_object())
      record.objections.add(each.key(), read_seeds(each.value()).shared_with(record.done));
  return record;
}

Result<SweepRecord> read_checked(const json::object& in) {
  try {
    SweepRecord record = read_members(in);
    if (read_string(in.at("checksum")) == checksum_of(without_checksum(record))) return record;
    return fail(Errc::corrupt, "was edited or damaged: its checksum does not match");
  } catch (const std::exception&) {
    return fail(Errc::corrupt, "was edited or damaged: a key is missing or has an invalid value");
  }
}

}  // namespace

void FailureGroup::add(const FailureGroup& other) {
  if (seeds.empty() || other.seeds.lowest() < seeds.lowest()) {
    details = other.details;
    replay = other.replay;
  }
  seeds.add(other.seeds);
  for (const auto& [place, placed] : other.places) places[place].add(placed);
}

SeedSet SweepRecord::failed() const {
  SeedSet seeds;
  for (const auto& [invariant, group] : failures) seeds.add(group.seeds);
  return seeds;
}

void SweepRecord::widen(SeedRange range) {
  sweep = {.first = std::min(sweep.first, range.first), .last = std::max(sweep.last, range.last)};
}

std::string describe(const SweepBuild& build) {
  return check::printable(fmt::format("{} (commit {}, SQLite {}, program {})", build.version,
                                      build.commit, build.sqlite, build.program));
}

Status check_same_sweep(const SweepRecord& one, std::string_view one_name, const SweepRecord& other,
                        std::string_view other_name) {
  if (one.build != other.build)
    return fail(Errc::invalid, fmt::format("the builds differ: {} has {}, but {} has {}", one_name,
                                           describe(one.build), other_name, describe(other.build)));
  if (one.options == other.options) return {};
  const auto shown = [](const std::string& flags) {
    return flags.empty() ? "the defaults" : check::printable(flags);
  };
  return fail(Errc::invalid, fmt::format("the options differ: {} has {}, but {} has {}", one_name,
                                         shown(one.options), other_name, shown(other.options)));
}

std::string record_json(const SweepRecord& record) {
  json::object out = without_checksum(record);
  const std::string checksum = checksum_of(out);
  add_unchecked_members(record, out);
  out["checksum"] = checksum;
  std::vector<std::string> lines;
  for (const auto& member : out)
    lines.push_back(
        fmt::format("  \"{}\": {}", std::string(member.key()), json::serialize(member.value())));
  return fmt::format("{{\n{}\n}}\n", fmt::join(lines, ",\n"));
}

Result<SweepRecord> parse_record(std::string_view text) {
  if (text.find_first_not_of(" \t\r\n") == std::string_view::npos)
    return fail(Errc::corrupt, "is empty");
  boost::system::error_code problem;
  const json::value document = json::parse(text, problem);
  if (problem == json::error::incomplete)
    return fail(Errc::corrupt,
                fmt::format("is cut off: its JSON is incomplete after {} bytes", text.size()));
  if (problem == json::error::extra_data && text.contains(kFormatKey))
    return fail(Errc::invalid, "has more text after its first JSON value; a file holds one record");
  if (problem) return fail(Errc::invalid, "is not a sweep record: it is not valid JSON");
  const json::object* const in = document.if_object();
  const json::value* const format = in == nullptr ? nullptr : in->if_contains(kFormatKey);
  if (format == nullptr && in != nullptr && in->contains("seeds_run"))
    return fail(Errc::invalid, "holds the output of --json, not the record that --record writes");
  if (format == nullptr)
    return fail(Errc::invalid,
                fmt::format("is not a sweep record: its JSON has no key \"{}\"", kFormatKey));
  if (*format != kFormatVersion)
    return fail(Errc::invalid,
                fmt::format("has record format {}, but this lockstep-sim reads only format {}",
                            check::printable(json::serialize(*format)), kFormatVersion));
  return read_checked(*in);
}

}  // namespace lockstep::sim
