#include "chaos/nemesis/story_map.h"

#include <fmt/format.h>

#include <array>
#include "chaos/util/text.h"

namespace lockstep::chaos {
namespace {

constexpr std::string_view kResent = "TCP may retransmit messages that the simulator drops";

// In the order of sim::Deed.
constexpr auto kDeeds = std::to_array<RealDeed>({
    {"kill", "process", ""},
    {"power", "disk", "the kernel may already have written some unsynced data"},
    {"cut both", "net", kResent},
    {"cut deaf", "net", kResent},
    {"cut mute", "net", kResent},
    {"stop", "process", ""},
    {"lost", "messages", ""},
    {"doubled", "messages", ""},
    {"held", "messages", "a held message is lost if its connection closes"},
    {"none", "messages", "the next step follows a few milliseconds after the message"},
    {"start", "process", ""},
    {"mend", "process", "TCP resumes only at its next retransmission"},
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
  if (!story.untold.empty())
    text += "The replay omits these parts of the simulated run, which no step can express:\n";
  for (const std::string& each : story.untold) text += indented(each);
  return text;
}

Status check_mappable(const sim::Story& story, const std::set<std::string>& able) {
  for (std::size_t i = 0; i < story.steps.size(); ++i) {
    if (story.steps[i].at && !able.contains("clock"))
      return fail(Errc::refused, title(story, i) +
                                     "cannot be replayed: it needs crash points, which only the "
                                     "chaos build of lockstepd has");
    const std::string needs(real_deed(story.steps[i].deed).needs);
    if (!able.contains(needs))
      return fail(Errc::refused, title(story, i) + "cannot be replayed: " + needs +
                                     " faults are not available on these nodes");
  }
  return {};
}

}  // namespace lockstep::chaos
