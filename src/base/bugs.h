// Known bugs that the simulator must be able to find (--bug NAME). Each stands at the line where
// the real bug would be: `if (LOCKSTEP_BUG(commit_older_term) || ...)`. They exist in simulation
// builds only (LOCKSTEP_SIMULATION); in production the macro is the constant false and the branch
// is compiled away. This is the one deliberate global below host/: set before a run starts, never
// during it.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <type_traits>
#include <vector>

namespace lockstep {

// A bug is identified by the hash of its name. The table in base/bug_table/ defines the bugs, and
// only bugs.cc includes it, so a new bug recompiles one file. ci/docs/check_bugs.py checks that the
// table and the uses of LOCKSTEP_BUG agree.
enum class Bug : std::uint64_t { none };

constexpr Bug bug_named(std::string_view name) {
  std::uint64_t hash = 0xcbf29ce484222325;  // FNV-1a
  for (const char c : name) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return Bug{hash};
}

// The bug's name as --bug takes it, e.g. "commit_older_term"; and back.
std::string_view bug_name(Bug bug);
std::optional<Bug> bug_from_name(std::string_view name);
// One line for --list-bugs.
std::string_view bug_story(Bug bug);
// All bugs but `none`, in the order of the table.
std::vector<Bug> all_bugs();

#ifdef LOCKSTEP_SIMULATION
void switch_bug_on(Bug bug);  // `none` switches off
bool bug_is_on(Bug bug);
#define LOCKSTEP_BUG(name) \
  (::lockstep::bug_is_on(std::integral_constant<::lockstep::Bug, ::lockstep::bug_named(#name)>()))
#else
#define LOCKSTEP_BUG(name) false
#endif

}  // namespace lockstep
