#include "api/admin/status_page.h"

#include <utility>

#include "api/admin/changes_status.h"
#include "api/admin/status_json.h"
#include "api/admin/transactions.h"

namespace lockstep::api {

std::string status_page(Context& context, bool shows_details) {
  StatusExtras extras;
  extras.version = context.options.version;
  extras.http_adv_addr = context.options.http_adv_addr;
  extras.auth = context.options.access != nullptr;
  extras.start_time = context.started_wall;
  extras.current_time = context.clock.wall();
  extras.uptime = context.clock.now() - context.started;
  extras.last_backup = context.last_backup;
  extras.sqlite = context.options.sqlite;
  extras.folder = context.options.folder;
  extras.folder_facts = context.options.folder_facts.get();
  extras.store = context.options.store_status;
  if (context.options.host_status) {
    for (auto& [name, json] : context.options.host_status()) {
      if (name.starts_with("store."))
        extras.store.emplace_back(name.substr(name.find('.') + 1), std::move(json));
      else
        extras.host.emplace_back(name, std::move(json));
    }
  }
  extras.store.emplace_back("cdc", changes_store_json(context));
  if (context.options.changes) extras.host.emplace_back("cdc", changes_json(context));
  extras.host.emplace_back("transactions",
                           transactions_json(streams_status(context), shows_details));
  return status_json(context.node.status(), extras);
}

}  // namespace lockstep::api
