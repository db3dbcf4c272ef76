// rqlite's permissions: what users may be allowed, and what a request needs of that.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::api {

enum class Permission : unsigned char {
  execute,
  query,
  load,
  backup,
  snapshot,
  remove,
  leader_ops,
  status,
  ready,
  ui,
  join,
  join_read_only,
  join_read_replica,
};

// A set of them.
class Permissions {
 public:
  constexpr Permissions() = default;
  constexpr Permissions(Permission one) : bits_(1u << static_cast<unsigned>(one)) {}
  constexpr Permissions(std::initializer_list<Permission> list) {
    for (const Permission each : list) bits_ |= 1u << static_cast<unsigned>(each);
  }
  static constexpr Permissions all() {
    Permissions every;
    every.bits_ = (1u << kCount) - 1;
    return every;
  }

  [[nodiscard]] constexpr bool contains(Permissions others) const {
    return (bits_ & others.bits_) == others.bits_;
  }
  [[nodiscard]] constexpr bool meets(Permissions others) const {
    return (bits_ & others.bits_) != 0;
  }
  friend constexpr Permissions operator|(Permissions one, Permissions other) {
    one.bits_ |= other.bits_;
    return one;
  }
  friend constexpr bool operator==(Permissions, Permissions) = default;

 private:
  static constexpr unsigned kCount = static_cast<unsigned>(Permission::join_read_replica) + 1;
  std::uint32_t bits_ = 0;
};

// By a name of the file of users: "query", ..., or "all". Nothing: no permission is called so.
std::optional<Permissions> permissions_named(std::string_view name);
// The names, separated by commas; "all"; "nothing".
std::string names_of(Permissions permissions);

// What a request needs: all of one set, or else any of another.
struct Rule {
  Permissions all;
  Permissions or_any = {};

  [[nodiscard]] constexpr bool allows(Permissions granted) const {
    return granted.contains(all) || granted.meets(or_any);
  }
};

}  // namespace lockstep::api
