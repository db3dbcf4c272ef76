// Driver: turns an application's statements into Hrana requests, as one of the real drivers does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/rng.h"
#include "sim/clients/hrana/call.h"
#include "sim/features/transactions/statements.h"

namespace lockstep::sim::hrana {

// The numbers are probabilities in percent.
struct Profile {
  Call::Endpoint endpoint = Call::Endpoint::v3;
  std::vector<Draft> begins = {};  // The first is the default.
  unsigned joins = 0;              // The next statement goes into the same request.
  unsigned batches = 0;            // A single statement is sent as a batch.
  unsigned cursors = 0;            // A batch is sent to /v3/cursor.
  unsigned describes = 0;          // A statement is described first.
  unsigned stores_sql = 0;
  unsigned asks_autocommit = 0;
  unsigned closes_at_once = 0;  // `close` goes into the last request of a job.
  unsigned keeps_stream = 0;    // The next job uses the same stream.
  unsigned whole_batches = 0;   // A transaction is one batch.
  unsigned sequences = 0;       // A job is one script.
  unsigned nests = 0;           // A part of a transaction has a savepoint.
  bool skips_rows = false;      // It sets want_rows to false for statements without a result.
  bool keeps_baton = false;     // After a failed request, it sends the next with the same baton.
  // It also does what the protocol allows but no known driver does, uses idempotency keys, and
  // makes mistakes.
  bool is_custom = false;
};

// libsql-client-go, GORM on top of it, @libsql/client, libSQL's Rust client, or a custom client.
Profile draw_profile(Rng& rng);

// What an application does with one connection from its pool.
struct Job {
  enum class Form : std::uint8_t { interactive, batch, sequence };
  Form form = Form::interactive;
  Drafts drafts = {};  // Those that have not been sent yet.
  bool closes = false;
  bool only_reads = false;
  bool stalls = false;  // Before its last statement, for longer than the idle timeout.
};

// The SQL that is stored on a stream, by id.
using StoredTexts = std::map<int, std::string>;

class Driver {
 public:
  // The arguments outlive it.
  Driver(const Profile& profile, SqlGenerator& generator, Rng& rng)
      : profile_(profile), generator_(generator), rng_(rng) {}

  Job draw_job(bool is_new_stream, bool has_session_objects);

  struct Request {
    Call call;           // It has no baton and no key yet.
    StoredTexts stored;  // After the call.
    Draft last = {};
    std::size_t last_operation = 0;  // Where the outcome of `last` is in the reply.
    std::size_t last_step = 0;
    bool has_random_conditions = false;
  };
  // Takes the next statements from the job. Precondition: it has some.
  Request next_request(Job& job, StoredTexts stored, bool in_transaction);
  // A request with one statement that is not stored.
  Call single(const Draft& draft);

 private:
  bool often(unsigned percent) { return rng_.chance(percent, 100); }
  void add_transaction(Job& job, bool has_session_objects);
  void add_actions(Job& job, bool only_reads, bool has_session_objects);
  void add_autocommit_writes(Job& job);
  void add_long_request(Job& job);
  void add_joined_transaction(Job& job, const Draft& begin);
  void add_joined_transactions(Job& job);
  void make_deferred_transaction(Drafts& drafts);
  Drafts take_drafts(Job& job);
  Step step_of(const Draft& draft, bool is_inline);
  Operation sequence_of(const Drafts& drafts);
  Operation batch_of(const Drafts& drafts, bool in_transaction, bool has_random_conditions);
  Condition draw_condition(std::size_t step, unsigned depth);
  void store_texts(Request& request);

  const Profile& profile_;
  SqlGenerator& generator_;
  Rng& rng_;
  bool has_described_ = false;      // The job's next statement.
  bool has_changed_extra_ = false;  // Since its last description.
};

}  // namespace lockstep::sim::hrana
