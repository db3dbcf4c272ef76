// HttpServer: HTTP/1.1 on a port, and on a Unix socket maybe (host/http/http_threads.h). Each
// request is parsed in place into an api::Request and handed to the handler as a turn; the answer
// goes out when its Responder is called.
//
// Keep-alive and pipelining: one request of a connection is in work at a time, so answers come in
// order. Malformed requests get 400 and the connection ends; oversized bodies 413, oversized
// headers 431, framings of which there might be two opinions 400 or 501. The limits are in
// http_options.h, and the order of eviction in http_clients.h. A client that goes away costs
// nothing but the work it had asked for.
//
// With credentials it speaks TLS alone (HTTPS). Whoever has not finished the handshake takes nobody
// else's place (handshakes.h); handshakes that fail are in the log, though not all if there are
// many.
#pragma once

#include <functional>
#include <memory>

#include "base/log.h"
#include "host/http/http_clients.h"
#include "host/net/credentials.h"
#include "host/os/address.h"

namespace lockstep::host {

class HttpServer {
 public:
  using Handle = HttpClients::Handle;

  // Takes over the socket. `loop` and `log` outlive this object. `handle` is called as a turn.
  // `credentials`: null, and it speaks plain HTTP.
  HttpServer(Loop& loop, LogSink& log, Listening socket, HttpOptions options, Handle handle,
             std::shared_ptr<const Credentials> credentials = nullptr);
  ~HttpServer();  // close_all()
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  // Takes clients from this socket too, in plain HTTP whatever the credentials. Takes it over.
  void listen_in_clear(Listening socket);

  // Who connects before then waits.
  void open_at(TimePoint time);
  // Every later response has "Connection: close". Closing a connection in this way cannot fail a
  // request, whereas a client may send one at the moment when its idle connection is closed.
  void end_keep_alive();
  // Accepts the connections that are queued and then no more. Requests that have begun to arrive
  // are served, and connections that are idle 50 ms later are closed. `drained` is called once none
  // is left (never inside this call).
  void drain(std::function<void()> drained);
  // Closes everything at once; later answers go nowhere.
  void close_all();

  // See api::HandlerOptions::take_memory.
  [[nodiscard]] std::shared_ptr<void> take_memory(std::uint64_t bytes, api::MemoryFor what);

  [[nodiscard]] std::size_t connections() const;
  [[nodiscard]] std::uint64_t requests() const;    // handed to the handler so far
  [[nodiscard]] std::uint64_t held_bytes() const;  // of requests and answers
  [[nodiscard]] std::uint64_t spooled_bytes() const;
  [[nodiscard]] std::uint64_t failed_handshakes() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace lockstep::host
