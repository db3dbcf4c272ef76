#include "chaos/agent/firewall.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <utility>

#include "chaos/util/tool.h"

namespace lockstep::chaos {
namespace {

constexpr const char* kChaosTable = "inet lockstep_chaos";

Result<std::string> list() {
  return run_tool({"nft", "list", "table", "inet", "lockstep_chaos"});
}

}  // namespace

Result<Cut> cut_of(const std::string& name) {
  constexpr std::array<std::pair<const char*, Cut>, 5> kNames{{{"both", Cut::both},
                                                               {"deaf", Cut::deaf},
                                                               {"mute", Cut::mute},
                                                               {"reset", Cut::reset},
                                                               {"loss", Cut::loss}}};
  for (const auto& [text, cut] : kNames)
    if (name == text) return cut;
  return fail(Errc::invalid, "unknown partition type " + name);
}

Result<std::string> Firewall::cut(Cut cut, const std::vector<std::string>& others) const {
  // Each node speaks on connections that it opened itself: towards our port the others do, towards
  // theirs we.
  const std::string list_of_others = fmt::format("{{ {} }}", fmt::join(others, ", "));
  const auto rule = [&](const char* end, const char* port, const char* what) {
    return fmt::format("ip {} {} tcp {} {} {}\n", end, list_of_others, port, raft_port_, what);
  };
  std::string in;
  std::string out;
  switch (cut) {
    case Cut::both:
      in = rule("saddr", "dport", "counter drop") + rule("saddr", "sport", "counter drop");
      out = rule("daddr", "dport", "counter drop") + rule("daddr", "sport", "counter drop");
      break;
    case Cut::deaf:
      in = rule("saddr", "dport", "counter drop");
      break;
    case Cut::mute:
      out = rule("daddr", "dport", "counter drop");
      break;
    case Cut::reset:
      in = rule("saddr", "dport", "counter reject with tcp reset");
      break;
    case Cut::loss:
      in = rule("saddr", "dport", "numgen random mod 100 < 20 counter drop") +
           rule("saddr", "sport", "numgen random mod 100 < 20 counter drop");
      break;
  }
  // To add the table first lets it be deleted whether it was there or not.
  const std::string script = fmt::format(
      "table {0}\ndelete table {0}\ntable {0} {{\n"
      "chain heard {{\ntype filter hook input priority 0;\n{1}}}\n"
      "chain said {{\ntype filter hook output priority 0;\n{2}}}\n}}\n",
      kChaosTable, in, out);
  TRY(run_tool({"nft", "-f", "-"}, script));
  return list();
}

Result<std::uint64_t> Firewall::hits() const {
  TRY_ASSIGN(const std::string rules, list());
  std::uint64_t sum = 0;
  const auto words = words_of(rules);
  for (std::size_t i = 0; i + 1 < words.size(); ++i)
    if (words[i] == "packets") sum += std::stoull(words[i + 1]);
  return sum;
}

Status Firewall::heal() const {
  TRY(run_tool({"nft", "-f", "-"}, fmt::format("table {0}\ndelete table {0}\n", kChaosTable)));
  if (list()) return fail(Errc::io, "nft did not delete the table lockstep_chaos");
  return {};
}

Status Firewall::try_out() const {
  TRY(cut(Cut::loss, {"192.0.2.1"}));
  TRY(cut(Cut::reset, {"192.0.2.1"}));
  return heal();
}

}  // namespace lockstep::chaos
