#include "chaos/nemesis/story_map.h"

#include <fmt/format.h>

#include <array>

namespace lockstep::chaos {
namespace {

constexpr std::string_view kResent = "TCP may deliver later what the simulator loses";

// In the order of sim::Deed.
constexpr auto kDeeds = std::to_array<RealDeed>({
    {"kill", "process", ""},
    {"power", "disk", "the kernel may have written some of what was not synced"},
    {"cut both", "net", kResent},
    {"cut deaf", "net", kResent},
    {"cut mute", "net", kResent},
    {"stop", "process", ""},
    {"lost", "messages", ""},
    {"doubled", "messages", ""},
    {"held", "messages", "it is lost if its connection ends"},
    {"none", "messages", "the next step comes some milliseconds after the message"},
    {"start", "process", ""},
    {"mend", "process", "TCP takes a while to notice"},
    {"cont", "process", ""},
    {"release", "process", ""},
});
static_assert(kDeeds.size() == static_cast<std::size_t>(sim::Deed::count_));

std::string title(const sim::Story& story, std::size_t step) {
  return fmt::format("step {}, {}: ", step + 1, sim::deed_name(story.steps[step].deed));
}

}  // namespace

const RealDeed& real_deed(sim::Deed deed) {
  return kDeeds.at(static_cast<std::size_t>(deed));
}

std::string describe_mapping(const sim::Story& story) {
  std::string text;
  for (std::size_t i = 0; i < story.steps.size(); ++i) {
    const std::string_view differs = real_deed(story.steps[i].deed).differs;
    text +=
        title(story, i) + (differs.empty() ? "exact\n" : fmt::format("approximate: {}\n", differs));
  }
  for (const std::string& each : story.untold) text += "not mappable: " + each + "\n";
  return text;
}

Status check_mappable(const sim::Story& story, const std::set<std::string>& able) {
  for (std::size_t i = 0; i < story.steps.size(); ++i) {
    if (story.steps[i].at && !able.contains("clock"))
      return fail(Errc::refused,
                  title(story, i) + "not mappable: this lockstepd has no named points");
    const std::string needs(real_deed(story.steps[i].deed).needs);
    if (!able.contains(needs))
      return fail(Errc::refused,
                  title(story, i) + "not mappable: these nodes' " + needs + " cannot be broken");
  }
  return {};
}

}  // namespace lockstep::chaos
