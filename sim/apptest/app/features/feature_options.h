// The optional parts of the product that a session's cluster has. sim/apptest/serve/features/ reads
// them from the command line, once for all seeds.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/time.h"

namespace lockstep::api {
struct ChangeService;
class Users;
}  // namespace lockstep::api

namespace lockstep::sim {

class StartDatabase;

struct FeatureOptions {
  // Each process of a node gets a copy. Null: changes are not captured.
  std::shared_ptr<const api::ChangeService> changes = {};
  std::string webhook_url = {};   // Empty: there is no webhook.
  Duration webhook_timeout = {};  // In real time.
  // Null: every request is allowed.
  std::shared_ptr<const api::Users> users = {};
  std::function<bool(const std::string& password, const std::string& hash)> password_fits = {};
  bool concurrent_transactions = false;
  bool stream_foreign_keys = false;
  // Null: the cluster starts with an empty database.
  std::shared_ptr<const StartDatabase> database = {};
};

}  // namespace lockstep::sim
