#include "host/server/server.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <utility>

#include "api/db/queued_writes.h"
#include "api/life/node_supervisor.h"
#include "api/request/access.h"
#include "api/text/user_text.h"
#include "base/rng.h"
#include "host/archive/archive_service.h"
#include "host/auth/audit_log.h"
#include "host/auth/authenticator.h"
#include "host/backup/backup_services.h"
#include "host/cdc/cdc_service.h"
#include "host/config/config_check.h"
#include "host/config/flag_error.h"
#include "host/discovery/discovery_service.h"
#include "host/disk/posix_disk.h"
#include "host/extensions/extension_loader.h"
#include "host/http/http_ports.h"
#include "host/log/stderr_log.h"
#include "host/net/credentials_watch.h"
#include "host/net/https_client.h"
#include "host/os/address.h"
#include "host/os/client_memory.h"
#include "host/os/descriptors.h"
#include "host/os/entropy.h"
#include "host/os/file_mapping.h"
#include "host/os/process_facts.h"
#include "host/peer/node_links.h"
#include "host/runtime/hangups.h"
#include "host/runtime/loop.h"
#include "host/server/host_status.h"
#include "host/server/housekeeper.h"
#include "host/server/node_runtime.h"
#include "host/server/peers_file.h"
#include "host/server/server_facts.h"
#include "host/server/service_notifier.h"
#include "host/server/service_status.h"

namespace lockstep::host {

struct Server::State final : api::SupervisorHost {
  State(Config given, Launch given_launch)
      : config(std::move(given)),
        launch(std::move(given_launch)),
        log({.raft = config.raft_log_level}, config.log_json ? LogFormat::json : LogFormat::text),
        signals(loop.io()) {
    if (config.max_memory == 0) config.max_memory = memory_for_clients(machine_memory());
  }

  Status set_up();
  Status open_ports();
  void watch_credentials();
  Status make_supervisor();
  api::ProcessFacts facts() const;
  void wait_for_signal();
  void end_loop();
  void fatal(const Error& error);
  void take_apart();
  [[nodiscard]] std::string where() const;
  [[nodiscard]] bool is_reloading() const {
    return (users && users->is_reloading()) || (audit && audit->is_reloading()) ||
           (watch && watch->is_reloading());
  }

  std::unique_ptr<api::NodeRuntime> new_runtime() override { return new_thread_runtime(loop); }
  node::NodeOptions node_options(std::uint64_t incarnation) override;
  api::HandlerOptions handler_options() override;
  std::shared_ptr<void> resolve_join(api::JoinLookup lookup) override;
  void drain_requests(std::function<void()> done) override { http->api().drain(std::move(done)); }
  Status retire_recovery_file() override { return retire_peers_file(config.data_folder); }
  void node_failed(const node::End& end) override { fatal(end.error); }
  void stop_finished(const Status& status) override { status ? end_loop() : fatal(status.error()); }
  void storage_opened() override { loop.leave_turn_out(); }
  void delay_clients(TimePoint until) override { http->api().open_at(until); }
  void node_started(node::Node& node) override;
  void node_closing() override;
  void stop_began() override;

  Config config;
  const Launch launch;
  Loop loop;
  StderrLog log;
  boost::asio::signal_set signals;
  // Outlives the handlers that reload files, so that SIGHUP is harmless during shutdown too.
  std::optional<Hangups> hangups;
  std::uint64_t seed = draw_seed();
  Advertised advertised;
  const ClusterId new_cluster =
      draw_cluster();  // The ID of a cluster that this node may bootstrap.
  std::shared_ptr<api::FolderFacts> folder_facts = std::make_shared<api::FolderFacts>();
  std::unique_ptr<Authenticator> users;  // null: clients are not judged
  std::unique_ptr<PosixDisk> disk;
  std::unique_ptr<AuditLog> audit;  // null: nobody wants one
  std::unique_ptr<NodeLinks> links;
  std::unique_ptr<HttpPorts> http;
  std::unique_ptr<HttpsClient> https;       // for -join
  std::unique_ptr<CredentialsWatch> watch;  // null: there are no TLS files
  std::unique_ptr<DiscoveryService> discovery;
  BackupServices backups{loop, log, config};
  std::unique_ptr<ArchiveService> archive;  // It is null without -archive.
  std::unique_ptr<CdcService> cdc;          // null: there is no -cdc-config
  std::unique_ptr<api::NodeSupervisor> supervisor;
  std::unique_ptr<Housekeeper> housekeeper;  // It is null while no node runs.
  std::shared_ptr<api::Counters> counters = std::make_shared<api::Counters>();
  int exit_code = 0;
  ServiceNotifier notifier{loop,
                           log,
                           {.address = launch.notify_socket,
                            .status = [this] { return service_status(*supervisor); },
                            .is_reloading = [this] { return is_reloading(); }}};
};

// The data directory comes last, so that an invalid setting leaves it untouched.
Status Server::State::set_up() {
  log.hold();
  TRY(check_new_replica(config));
  for (const std::string& note : config.notes) log.write(LogLevel::info, "flags", note);
  for (const std::string& warning : launch.warnings) log.write(LogLevel::warning, "flags", warning);
  TRY(naming_flag("-extensions-path", load_extensions(config.extensions_path, &log)));
  TRY_ASSIGN(discovery, DiscoveryService::open(loop, config));
  TRY(backups.configure([this](const Error& error) { fatal(error); }));
  TRY_ASSIGN(archive, ArchiveService::open(loop, config.archive));
  backups.record_lineage_in(archive.get());
  TRY_ASSIGN(cdc, CdcService::open(loop, config.cdc_config));
  if (cdc) log_excluded_tables(*cdc->shared()->capture, log);
  if (!config.auth.empty()) {
    TRY_ASSIGN(users,
               naming_flag("-auth", Authenticator::open(loop, log, config.auth, config.join_as)));
  }
  if (!config.audit_log.empty()) {
    TRY_ASSIGN(audit,
               naming_flag("-audit-log", AuditLog::open(loop, log, {.path = config.audit_log})));
  }
  TRY(open_ports());
  TRY_ASSIGN(disk, open_data_folder(config.data_folder));
  disk->report_file_size_limit(log);
  if (!config.db_no_mmap) disk->map_pages(mappable_bytes(machine_memory()));
  TRY(http->listen_at_socket_file(config));
  watch_credentials();
  TRY(make_supervisor());
  log.release();
  links->peers().name_members(
      [this](const auto& address) { return supervisor->member_at(address); });
  // Registered last, so that a SIGHUP sent during start-up first reaches the files to reload.
  hangups.emplace(loop, [this] {
    notifier.reloading();
    log.write(LogLevel::info, "node",
              users || audit || watch
                  ? "received SIGHUP: reloading the users, TLS and audit files in use"
                  : "received SIGHUP: there are no files to reload");
  });
  return {};
}

Status Server::State::open_ports() {
  const DescriptorShares shares = share_descriptors();
  const auto handle = [this](api::Request&& request, api::Responder&& responder) {
    supervisor->handle(std::move(request), std::move(responder));
  };
  // These headers do not depend on the advertised addresses, which are not known yet.
  api::HandlerOptions api_options = host::handler_options(config, {});
  api_options.access = users.get();
  TRY_ASSIGN(http, HttpPorts::open(loop, log, config, shares.clients, audit.get(),
                                   api::common_headers(api_options), handle));
  https = std::make_unique<HttpsClient>(loop, tls::Settings{.cert_file = config.http_cert,
                                                            .key_file = config.http_key,
                                                            .ca_file = config.http_ca_cert});
  TRY_ASSIGN(links, NodeLinks::open(loop, log, config,
                                    {.links_max = shares.links, .seed = seed, .audit = audit.get()},
                                    [this](std::string_view frame) {
                                      return supervisor && supervisor->receive(frame);
                                    }));
  TRY_ASSIGN(advertised.http_addr,
             advertised_address(config.http_adv_addr, config.http_addr, http->port()));
  TRY_ASSIGN(advertised.raft_addr,
             advertised_address(config.raft_adv_addr, config.raft_addr, links->port()));
  return {};
}

void Server::State::watch_credentials() {
  std::vector<std::shared_ptr<Credentials>> watched = links->credentials();
  if (http->credentials()) watched.push_back(http->credentials());
  if (!watched.empty()) watch = std::make_unique<CredentialsWatch>(loop, log, std::move(watched));
}

Status Server::State::make_supervisor() {
  auto options = supervisor_options(config, advertised, draw_cluster());
  if (cdc) options.changes = cdc->shared();
  supervisor = std::make_unique<api::NodeSupervisor>(
      api::NodeSupervisor::Process{loop, loop, *disk, links->peers(), log, *this},
      std::move(options));
  TRY_ASSIGN(const auto peers, read_peers_file(config.data_folder));
  const Status accepted = peers ? supervisor->recover_with(*peers) : Status{};
  if (accepted) return {};
  return fail(accepted.error().code,
              peers_file_path(config.data_folder) + ": " + accepted.error().text);
}

node::NodeOptions Server::State::node_options(std::uint64_t incarnation) {
  auto options =
      host::node_options(config, advertised, Rng(seed).derive("life", incarnation).next());
  options.restore = backups.restore_gate();
  options.database.memory = http->budget();
  options.database.write_memory_bytes = memory_for_write(machine_memory());
  options.database.shared_temp_files = share_descriptors().temp_files;
  options.new_cluster = new_cluster;
  if (discovery) discovery->attach(options);
  options.archive = archive.get();
  if (!users) return options;
  options.join_as = [this] { return users->own_login().value_or(Login{}); };
  options.judge_join = api::judge_of_joins(*users);
  return options;
}

std::shared_ptr<void> Server::State::resolve_join(api::JoinLookup lookup) {
  return resolve_join_over_http(
      loop, log, std::move(lookup),
      {.login = users ? users->own_login() : std::nullopt, .https = https.get()});
}

api::HandlerOptions Server::State::handler_options() {
  api::HandlerOptions options = host::handler_options(config, advertised);
  options.folder_facts = folder_facts;
  options.host_status = [this] {
    HostFacts facts = port_facts(config, advertised, *http, *links, loop);
    facts.http_auth = users != nullptr;
    facts.write_queue = api::queue_json(supervisor->write_queue());
    if (discovery) facts.disco = discovery->status();
    return host_status(facts);
  };
  options.counters = counters;
  options.process_facts = [this] { return facts(); };
  options.access = users.get();
  options.audit = audit.get();
  options.take_memory = [this](auto... asked) { return http->api().take_memory(asked...); };
  options.log = &log;
  backups.add_reports(options);
  if (archive) archive->extend(options);
  return options;
}

api::ProcessFacts Server::State::facts() const {
  api::ProcessFacts facts = process_facts();
  facts.longest_turn = loop.longest_turn();
  http->describe(facts);
  links->describe(facts);
  facts.images_taken = supervisor->snapshots_installed();
  facts.repairs = supervisor->repairs_begun();
  return facts;
}

void Server::State::node_started(node::Node& node) {
  const std::string name = "node " + node.status().self.value;
  housekeeper = std::make_unique<Housekeeper>(loop, log, node, config.data_folder, folder_facts);
  log.write(LogLevel::info, "node", name + " started: " + where());
  backups.attach(node);
  // Opening the node took a long task, during which no client could have been served.
  loop.post([this] { loop.forget_turns(); });
  if (!supervisor->is_stopping()) housekeeper->announce_when_ready(name + " ready: " + where());
}

void Server::State::node_closing() {
  backups.detach();
  housekeeper.reset();
}

void Server::State::stop_began() {
  http->api().end_keep_alive();
  notifier.stopping();
  if (housekeeper) housekeeper->cancel_announcement();
}

std::string Server::State::where() const {
  return "HTTP on " + advertised.http_addr + ", Raft on " + advertised.raft_addr + ", data in " +
         config.data_folder;
}

void Server::State::wait_for_signal() {
  signals.async_wait([this](const boost::system::error_code& error, int signal) {
    if (error) return;
    // The second one: somebody does not want to wait.
    if (supervisor->is_stopping()) std::_Exit(128 + signal);
    loop.begin_turn();
    supervisor->stop(signal == SIGTERM ? "stopping on SIGTERM" : "stopping on SIGINT",
                     config.raft_cluster_remove_shutdown);
    wait_for_signal();
  });
}

// A job that is under way on a thread of the loop would keep it from ending.
void Server::State::end_loop() {
  notifier.stopping();
  if (supervisor && supervisor->node()) supervisor->node()->end_reads();
  end_soon(exit_code);
  loop.stop();
}

// Whoever reports it may not be destroyed inside the call, so only the loop is told.
void Server::State::fatal(const Error& error) {
  if (std::exchange(exit_code, 1) != 0) return;
  std::fprintf(stderr, "fatal: %s\n", api::escape_controls(error.text).c_str());
  end_loop();
}

// Ports first, so that nothing new comes; then the node, with what its jobs and tasks hold; then
// what it used.
void Server::State::take_apart() {
  backups.stop();
  housekeeper.reset();
  if (http) http->close_all();
  if (links) links->stop_listening();
  if (supervisor) supervisor->shut_down();
  if (https) https->stop();
  discovery.reset();
  watch.reset();
  users.reset();
  audit.reset();
  if (links) links->stop();
  loop.drop_tasks();
}

Server::Server(Config config, Launch launch)
    : state_(std::make_unique<State>(std::move(config), std::move(launch))) {}

Server::~Server() {
  state_->take_apart();
}

int Server::run() {
  State& state = *state_;
  boost::system::error_code error;
  state.signals.add(SIGTERM, error);
  state.signals.add(SIGINT, error);
  if (const auto done = state.set_up(); !done) {
    state.fatal({done.error().code, state.launch.name_variable(done.error().text)});
    return state.exit_code;
  }
  state.wait_for_signal();
  state.loop.post([&state] {
    if (const Status prepared = state.backups.prepare(*state.disk); !prepared)
      return state.fatal(prepared.error());
    state.supervisor->start();
    state.notifier.started();
  });
  state.loop.run();
  // Taking apart waits for jobs that are running, though not for long. Who has no time for that
  // sends another signal, which means what it always does from here on.
  state.signals.clear(error);
  state.take_apart();
  return state.exit_code;
}

}  // namespace lockstep::host
