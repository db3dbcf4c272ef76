#include "sim/run/scenario/story.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <utility>

#include "sim/check/history/history_text.h"
#include "sim/run/plan/message_pick.h"

namespace lockstep::sim {
namespace {

constexpr std::array<const char*, static_cast<std::size_t>(Deed::count_)> kDeeds = {
    "kill",   "power", "isolate", "deaf",  "mute", "freeze", "drop",
    "repeat", "hold",  "pass",    "start", "mend", "thaw",   "release"};
constexpr std::array<const char*, static_cast<std::size_t>(Who::count_)> kWho = {
    "leader", "former leader", "follower", "other follower", "all"};
constexpr std::array<const char*, static_cast<std::size_t>(Point::count_)> kPoints = {
    "log-written", "log-synced", "vote-synced"};
constexpr const char* kNewLeader = "new leader";
constexpr std::uint64_t kCountMax = 10'000;
constexpr std::uint64_t kAfterMaxMs = 10'000;

template <class T, std::size_t n>
std::optional<T> by_name(const std::array<const char*, n>& names, std::string_view name) {
  for (std::size_t i = 0; i < n; ++i)
    if (name == names[i]) return static_cast<T>(i);
  return std::nullopt;
}

// Standard names for actions. Files are written with the names in kDeeds, which every release
// reads.
constexpr auto kDeedAliases =
    std::to_array<std::pair<std::string_view, Deed>>({{"partition-inbound", Deed::deaf},
                                                      {"partition-outbound", Deed::mute},
                                                      {"pause", Deed::freeze},
                                                      {"duplicate", Deed::repeat},
                                                      {"heal", Deed::mend},
                                                      {"resume", Deed::thaw}});

std::optional<Deed> deed_by_name(std::string_view name) {
  for (const auto& [alias, deed] : kDeedAliases)
    if (name == alias) return deed;
  return by_name<Deed>(kDeeds, name);
}

template <std::size_t n>
std::string not_one_of(std::string_view key, const check::Datum& value,
                       const std::array<const char*, n>& names) {
  return fmt::format("\"{}\" is {}; expected one of: {}", key, json_string(value.name()),
                     fmt::join(names, ", "));
}

// "": its keys go together.
std::string contradiction_in(const StoryStep& step) {
  const bool picks = !step.message.empty();
  if (is_cure(step.deed) && step.who != Who::all)
    return fmt::format(R"("{}" applies to all nodes; remove "who")", deed_name(step.deed));
  if (step.at && step.deed != Deed::kill && step.deed != Deed::power)
    return R"("at" is only valid with "kill" and "power")";
  if (step.one_in > 0 && (picks || (step.deed != Deed::drop && step.deed != Deed::repeat)))
    return R"("one_in" is only valid with "drop" and "repeat", and not together with "message")";
  if (picks && !is_of_messages(step.deed))
    return R"("message" is only valid with "drop", "repeat", "hold" and "pass")";
  if (!picks && (step.nth != 1 || (is_of_messages(step.deed) && step.one_in == 0)))
    return R"(the key "message" is missing)";
  if ((picks || step.at) && step.who == Who::all)
    return R"(with "message" or "at", "who" must name a single node)";
  return "";
}

Result<StoryStep> parse_step(const check::Datum& datum, std::size_t number) {
  const auto wrong = [&](const std::string& what) {
    return fail(Errc::invalid, fmt::format("step {} (line {}): {}", number, datum.line, what));
  };
  if (datum.kind != check::Datum::Kind::map) return wrong("expected a JSON object");
  StoryStep step;
  bool has_deed = false;
  for (std::size_t i = 0; i + 1 < datum.items.size(); i += 2) {
    const std::string_view key = datum.items[i].name();
    const check::Datum& value = datum.items[i + 1];
    if (key == "after_ms") {
      const auto wait = check::to_unsigned(value.text);
      if (!wait || *wait > kAfterMaxMs)
        return wrong(R"("after_ms" must be an integer from 0 to 10000)");
      step.after = milliseconds(*wait);
    } else if (key == "when") {
      if (value.name() != kNewLeader) return wrong(R"("when" must be "new leader")");
      step.awaits_leader = true;
    } else if (key == "do") {
      const auto deed = deed_by_name(value.name());
      if (!deed) return wrong(not_one_of(key, value, kDeeds));
      step.deed = *deed;
      has_deed = true;
    } else if (key == "who") {
      const auto who = by_name<Who>(kWho, value.name());
      if (!who) return wrong(not_one_of(key, value, kWho));
      step.who = *who;
    } else if (key == "at") {
      step.at = by_name<Point>(kPoints, value.name());
      if (!step.at) return wrong(not_one_of(key, value, kPoints));
    } else if (key == "message") {
      step.message = value.name();
      if (const Status known = MessagePick{step.message}.check(); !known)
        return wrong(known.error().text);
    } else if (key == "nth" || key == "one_in") {
      const std::uint64_t count = check::to_unsigned(value.text).value_or(0);
      if (count == 0 || count > kCountMax)
        return wrong(fmt::format(R"("{}" must be an integer from 1 to 10000)", key));
      (key == "nth" ? step.nth : step.one_in) = count;
    } else {
      return wrong("unknown key " + json_string(key) +
                   "; expected one of: when, after_ms, do, who, at, message, nth, one_in");
    }
  }
  if (!has_deed) return wrong(R"(the key "do" is missing)");
  if (const std::string why = contradiction_in(step); !why.empty()) return wrong(why);
  return step;
}

}  // namespace

const char* deed_name(Deed deed) {
  return kDeeds[static_cast<std::size_t>(deed)];
}

Deed cure_of(Deed deed) {
  if (deed == Deed::kill || deed == Deed::power) return Deed::start;
  if (deed == Deed::freeze) return Deed::thaw;
  return is_of_messages(deed) ? Deed::release : Deed::mend;
}

const char* point_name(Point point) {
  return kPoints[static_cast<std::size_t>(point)];
}

const char* who_name(Who who) {
  return kWho[static_cast<std::size_t>(who)];
}

Result<Story> parse_story(std::string_view json) {
  if (json.starts_with("\xFF\xFE") || json.starts_with("\xFE\xFF") || json.contains('\0'))
    return fail(Errc::invalid, "the file is UTF-16 or binary; save the scenario as UTF-8");
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (json.starts_with(kByteOrderMark)) json.remove_prefix(kByteOrderMark.size());
  check::DatumReader reader(json);
  if (reader.at_end()) return fail(Errc::invalid, "the scenario is empty");
  TRY_ASSIGN(const check::Datum datum, reader.next());
  const check::Datum* version = datum.find("story");
  const check::Datum* steps = datum.find("steps");
  if (version == nullptr || version->text != "1")
    return fail(Errc::invalid, R"(not a scenario file: expected a JSON object with "story": 1)");
  if (steps == nullptr || steps->kind != check::Datum::Kind::list || steps->items.empty() ||
      steps->items.size() > kStoryStepsMax)
    return fail(Errc::invalid, R"("steps" must be an array of 1 to 100 steps)");
  if (!reader.at_end())
    return fail(Errc::invalid, "unexpected text after the scenario's closing brace");
  Story story;
  if (const check::Datum* breaks = datum.find("breaks")) story.breaks = breaks->text;
  if (const check::Datum* untold = datum.find("not_mappable"))
    for (const check::Datum& each : untold->items) story.untold.push_back(each.text);
  for (const check::Datum& each : steps->items) {
    TRY_ASSIGN(StoryStep step, parse_step(each, story.steps.size() + 1));
    story.steps.push_back(step);
  }
  return story;
}

std::string to_json(const Story& story) {
  std::string text = "{\"story\": 1, \"steps\": [";
  for (const StoryStep& step : story.steps) {
    text += &step == story.steps.data() ? "\n  {" : ",\n  {";
    if (step.awaits_leader) text += fmt::format("\"when\": \"{}\", ", kNewLeader);
    text += fmt::format("\"after_ms\": {}, \"do\": \"{}\"", step.after / milliseconds(1),
                        deed_name(step.deed));
    if (!is_cure(step.deed)) text += fmt::format(", \"who\": \"{}\"", who_name(step.who));
    if (step.at) text += fmt::format(", \"at\": \"{}\"", point_name(*step.at));
    if (!step.message.empty())
      text += fmt::format(", \"message\": \"{}\", \"nth\": {}", step.message, step.nth);
    if (step.one_in > 0) text += fmt::format(", \"one_in\": {}", step.one_in);
    text += "}";
  }
  text += "]";
  if (!story.breaks.empty()) text += ",\n \"breaks\": " + json_string(story.breaks);
  for (const std::string& each : story.untold)
    text += (&each == story.untold.data() ? ",\n \"not_mappable\": [" : ", ") + json_string(each);
  return text + (story.untold.empty() ? "}\n" : "]}\n");
}

Story draw_story(Rng rng) {
  constexpr std::array kStrikes = {Deed::isolate, Deed::isolate, Deed::deaf,  Deed::mute,
                                   Deed::kill,    Deed::power,   Deed::power, Deed::freeze};
  Story story;
  const auto wait = [&rng] { return milliseconds(rng.between(5, 120) * 10); };
  std::vector<Deed> owed;
  const auto settle = [&] {
    for (const Deed cure : owed) {
      const bool awaits = rng.chance(1, 2);
      const Duration after = wait();
      story.steps.push_back({.awaits_leader = awaits, .after = after, .deed = cure});
    }
    owed.clear();
  };
  for (std::uint64_t strikes = rng.between(1, 3); strikes > 0; --strikes) {
    StoryStep step;
    step.awaits_leader = !story.steps.empty() && rng.chance(1, 3);
    step.after = wait();
    step.deed = kStrikes[rng.below(kStrikes.size())];
    const std::uint64_t who = rng.below(6);
    step.who = who < 4 ? Who::leader : who == 4 ? Who::follower : Who::all;
    story.steps.push_back(step);
    owed.push_back(cure_of(step.deed));
    if (rng.chance(2, 3)) settle();
  }
  settle();
  return story;
}

std::vector<std::size_t> Cast::find(Who who, std::optional<std::size_t> leader) {
  if (who == Who::leader && leader) former_ = leader;
  if (who == Who::leader || who == Who::former) {
    if (who == Who::leader && !leader) return {};
    return former_ ? std::vector{*former_} : std::vector<std::size_t>();
  }
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < nodes_; ++i) {
    if (who != Who::all && (i == leader || i == former_)) continue;
    if (who == Who::other) found.clear();
    found.push_back(i);
    if (who == Who::follower) break;
  }
  return found;
}

}  // namespace lockstep::sim
