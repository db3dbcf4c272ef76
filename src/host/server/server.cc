#include "host/server/server.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <utility>

#include "api/db/queued_writes.h"
#include "api/handler.h"
#include "api/request/write_queue.h"
#include "api/text/user_text.h"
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
#include "host/os/process_facts.h"
#include "host/peer/node_links.h"
#include "host/runtime/hangups.h"
#include "host/runtime/loop.h"
#include "host/server/caretaker.h"
#include "host/server/closed_node.h"
#include "host/server/graceful_stop.h"
#include "host/server/host_status.h"
#include "host/server/join_resolver.h"
#include "host/server/node_life.h"
#include "host/server/recovery_file.h"
#include "host/server/server_facts.h"
#include "host/server/service_notifier.h"
#include "host/server/service_status.h"

namespace lockstep::host {

namespace {

constexpr Duration kReadyPollInterval = milliseconds(20);
constexpr Duration kRecoveryPollInterval = milliseconds(100);

}  // namespace

struct Server::State {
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
  void make_life();
  api::HandlerOptions handler_options();
  api::ProcessFacts facts() const;
  HttpServer::Handle before_open();
  void opened();
  void closing();
  void say_when_ready();
  void finish_recovery();
  void wait_for_signal();
  void begin_stop(const std::string& why, bool leave_cluster);
  void end_loop();
  void fatal(const Error& error);
  void take_apart();
  [[nodiscard]] std::string where() const;
  [[nodiscard]] bool is_reloading() const {
    return (users && users->is_reloading()) || (audit && audit->is_reloading()) ||
           (watch && watch->is_reloading());
  }

  Config config;
  const Launch launch;
  Loop loop;
  StderrLog log;
  boost::asio::signal_set signals;
  // Outlives the handlers that reload files, so that SIGHUP is harmless during shutdown too.
  std::optional<Hangups> hangups;
  std::uint64_t seed = draw_seed();
  Advertised advertised;
  std::optional<raft::Membership> recovery;  // not done yet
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
  std::unique_ptr<NodeLife> life;
  std::unique_ptr<Caretaker> caretaker;   // of the present life
  std::optional<node::Lifeline> present;  // likewise: what polls this life
  std::shared_ptr<api::Counters> counters = std::make_shared<api::Counters>();
  std::shared_ptr<api::WriteQueue> write_queue =
      std::make_shared<api::WriteQueue>(write_queue_options(config, draw_cluster()));
  std::unique_ptr<GracefulStop> stop;
  int exit_code = 0;
  ServiceNotifier notifier{loop,
                           log,
                           {.address = launch.notify_socket,
                            .status = [this] { return service_status(*life); },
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
  TRY(http->listen_at_socket_file(config));
  watch_credentials();
  TRY_ASSIGN(recovery, read_forced_recovery(config, advertised, log));
  log.release();
  make_life();
  links->peers().name_members([this](const auto& address) { return life->member_at(address); });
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
  TRY_ASSIGN(http, HttpPorts::open(loop, log, config, shares.clients, audit.get(), before_open()));
  https = std::make_unique<HttpsClient>(loop, tls::Settings{.cert_file = config.http_cert,
                                                            .key_file = config.http_key,
                                                            .ca_file = config.http_ca_cert});
  TRY_ASSIGN(links,
             NodeLinks::open(
                 loop, log, config, {.links_max = shares.links, .seed = seed, .audit = audit.get()},
                 [this](std::string_view frame) { return life && life->receive(frame); }));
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

void Server::State::make_life() {
  life = std::make_unique<NodeLife>(
      loop, log, *disk, links->peers(),
      NodeLife::Options{.config = config,
                        .advertised = advertised,
                        .seed = seed,
                        .memory = http->budget(),
                        .new_cluster = draw_cluster(),
                        .handler = [this] { return handler_options(); },
                        .access = users.get(),
                        .login = [this] { return users ? users->own_login() : std::nullopt; },
                        .https = https.get(),
                        .discovery = discovery.get(),
                        .restore = backups.restore_gate(),
                        .archive = archive.get(),
                        .changes = cdc ? cdc->shared() : nullptr,
                        .recover_members = recovery},
      NodeLife::Events{.opened = [this] { opened(); },
                       .closing = [this] { closing(); },
                       .may_end = [this](TimePoint until) { http->api().open_at(until); },
                       .failed = [this](const Error& error) { fatal(error); }});
}

api::HandlerOptions Server::State::handler_options() {
  api::HandlerOptions options = host::handler_options(config, advertised);
  options.folder_facts = folder_facts;
  options.host_status = [this] {
    HostFacts facts = port_facts(config, advertised, *http, *links, loop);
    facts.http_auth = users != nullptr;
    facts.write_queue = api::queue_json(*write_queue);
    if (discovery) facts.disco = discovery->status();
    return host_status(facts);
  };
  options.counters = counters;
  options.process_facts = [this] { return facts(); };
  options.access = users.get();
  options.audit = audit.get();
  options.take_memory = [this](auto... asked) { return http->api().take_memory(asked...); };
  options.queue = write_queue;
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
  facts.images_taken = life->images_taken();
  facts.repairs = life->repairs_begun();
  return facts;
}

void Server::State::opened() {
  http->set_handler([this](api::Request&& request, api::Responder&& responder) {
    life->handler()->handle(std::move(request), std::move(responder));
  });
  std::function<void()> removed;
  if (config.raft_remove_shutdown)
    removed = [this] { begin_stop("stopping: this node was removed from the cluster", false); };
  caretaker = std::make_unique<Caretaker>(loop, log, *life->node(),
                                          caretaker_options(config, audit.get(), folder_facts),
                                          std::move(removed));
  log.write(LogLevel::info, "node",
            "node " + life->node()->status().self.value + " started: " + where());
  present.emplace();
  backups.attach(*life->node());
  // To open a node takes one, in which nobody could be served.
  loop.post([this] { loop.forget_turns(); });
  say_when_ready();
  finish_recovery();
}

HttpServer::Handle Server::State::before_open() {
  return serve_closed(handler_options(), [this] {
    return ClosedNode{.raft_addr = advertised.raft_addr, .damage = life->damage()};
  });
}

void Server::State::closing() {
  backups.detach();
  present.reset();
  http->set_handler(before_open());
  caretaker.reset();
}

std::string Server::State::where() const {
  return "HTTP on " + advertised.http_addr + ", Raft on " + advertised.raft_addr + ", data in " +
         config.data_folder;
}

void Server::State::say_when_ready() {
  if (stop) return;
  const auto status = life->node()->status();
  if (status.ready)
    return log.write(LogLevel::info, "node", "node " + status.self.value + " ready: " + where());
  loop.at(loop.now() + kReadyPollInterval, present->guard([this] { say_when_ready(); }));
}

// The file goes first: while it is there, the node remembers that it has heeded it.
void Server::State::finish_recovery() {
  if (!recovery || stop) return;
  if (!is_recovered(life->node()->status())) {
    loop.at(loop.now() + kRecoveryPollInterval, present->guard([this] { finish_recovery(); }));
    return;
  }
  if (const auto done = finish_recovery_file(config.data_folder); !done) return fatal(done.error());
  log.write(LogLevel::info, "recovery",
            "forced recovery finished; raft/peers.json is now raft/peers.info");
  recovery.reset();
  life->forget_recovery();
  life->node()->recovery_finished();
}

void Server::State::wait_for_signal() {
  signals.async_wait([this](const boost::system::error_code& error, int signal) {
    if (error) return;
    // The second one: somebody does not want to wait.
    if (stop) std::_Exit(128 + signal);
    loop.begin_turn();
    begin_stop(signal == SIGTERM ? "stopping on SIGTERM" : "stopping on SIGINT",
               config.raft_cluster_remove_shutdown);
    wait_for_signal();
  });
}

void Server::State::begin_stop(const std::string& why, bool leave_cluster) {
  if (stop) return;
  log.write(LogLevel::info, "node", why);
  notifier.stopping();
  life->be_the_last();
  stop = std::make_unique<GracefulStop>(
      loop, log, http->api(), [this] { return life->node(); },
      GracefulStop::Options{.step_down = config.raft_shutdown_stepdown,
                            .leave_cluster = leave_cluster,
                            .user = config.join_as,
                            .write_queue = write_queue,
                            .archive = archive.get()});
  stop->begin([this](const Status& status) {
    if (!status) return fatal(status.error());
    end_loop();
  });
}

// A job that is under way on a thread of the loop would keep it from ending.
void Server::State::end_loop() {
  notifier.stopping();
  if (life && life->node()) life->node()->end_reads();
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
  stop.reset();
  backups.stop();
  caretaker.reset();
  present.reset();
  if (http) http->close_all();
  if (links) links->stop_listening();
  if (life) life->stop();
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
    if (!state.stop) state.life->begin();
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
