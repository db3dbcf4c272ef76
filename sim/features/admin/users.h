// SimUsers: the -auth file and the audit log of every node. The files go through the product's
// parser, and the product decides on each request. The class also keeps what it wrote into the
// files, so that a client can work out the right decision from the manual alone.
//
// The workloads are the user `app`, who may do everything. The other users have drawn permissions,
// which in half of the seeds differ between the nodes. While the faults last, a node that asks to
// join often shows a login that has nothing to do with the role that it asks for.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/http/options.h"
#include "api/request/audit.h"
#include "base/login.h"
#include "base/rng.h"
#include "sim/machine/machine.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// A request with this header is sent as it is. Any other request without credentials gets those of
// `app`.
inline constexpr char kOwnLoginHeader[] = "x-own-login";

class SimUsers {
 public:
  using Grants = std::set<std::string, std::less<>>;  // Permissions by the names of the manual.
  struct Audited {
    std::size_t machine = 0;
    std::string kind;
    std::string user;
    std::string what;
    bool allowed = false;
    friend bool operator==(const Audited&, const Audited&) = default;
  };

  explicit SimUsers(World& world);
  ~SimUsers();
  SimUsers(const SimUsers&) = delete;
  SimUsers& operator=(const SimUsers&) = delete;

  void configure(std::size_t machine, node::NodeOptions& options);
  void configure(std::size_t machine, api::HandlerOptions& options);
  // Nodes that start from now on ask `access`, which outlives them, instead of the drawn users. Any
  // node may join.
  void replace_by(api::Access& access) { replacement_ = &access; }
  [[nodiscard]] bool is_replaced() const { return replacement_ != nullptr; }
  static void sign(api::Request& request);

  // All users with their passwords, beginning with `app`.
  [[nodiscard]] const std::vector<Login>& logins() const { return logins_; }
  // Any user's login, a wrong one, or none.
  [[nodiscard]] std::optional<Login> draw_login(Rng& rng) const;
  // What the machine's file grants to a client that presents `login`.
  [[nodiscard]] Grants grants(std::size_t machine, const std::optional<Login>& login) const;
  // The value of -http-allow-origin, or "".
  [[nodiscard]] const std::string& allowed_origin() const { return allowed_origin_; }
  // Removes and returns the events of the requests whose api::Request::client was `client`.
  std::vector<Audited> take_audited(const std::string& client);

 private:
  class NodeUsers;

  Login draw_joining_login(const Machine& machine, bool voter);

  World& world_;
  Rng joins_;
  bool has_faults_ = true;
  std::vector<Login> logins_;
  Grants everybody_;
  std::vector<std::map<std::string, Grants>> grants_;  // By machine, then by user.
  std::vector<std::unique_ptr<NodeUsers>> nodes_;
  std::string allowed_origin_;
  api::Access* replacement_ = nullptr;
  std::map<std::string, std::vector<Audited>> audited_;
};

// Null unless the nodes have -auth.
inline SimUsers* users_of(World& world) {
  return world.swarm().admin.users ? &world.part<SimUsers>() : nullptr;
}

}  // namespace lockstep::sim
