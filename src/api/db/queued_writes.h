// Queued writes over HTTP: how they get into the queue (write_queue.h), how its batches get to the
// leader, and GET /db/queue.
#pragma once

#include <string>

#include "api/request/context.h"

namespace lockstep::api {

// POST /db/execute?queue. `command`: what its body asks for, or why it asks for nothing.
void queue_write(Context& context, ExchangePtr exchange, Result<std::string> command);

// GET: what the queue holds and which of its newest writes have failed. POST: a batch of another
// node's queue, or a step of a load (wire/staged_file.h), as a command; not for clients.
void serve_queue(Context& context, ExchangePtr exchange);

// Has the queue's batches carried out by this node or by the leader, until the queue is detached.
void take_batches(Context& context, WriteQueue& queue);

// Has a command carried out by whoever leads, once at most: by this node, or passed on as a batch
// of a queue is. The errors of its answer alone come back. unknown, timeout: it may have happened.
// Errc::invalid and `client` are as for node::Node::write().
void carry_out(Context& context, std::string command, node::AnswerFn done,
               std::shared_ptr<sql::Demand> client = nullptr);

// What GET /status shows of it as `http.queue._default`.
std::string queue_json(const WriteQueue& queue);

}  // namespace lockstep::api
