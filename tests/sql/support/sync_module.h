// A virtual table whose transaction fails as it ends, if a row with the value 'bad' was written in
// it: what full text tables do that cannot write what they hold back. Registered under the name of
// a module that SQL may use.
#pragma once

namespace lockstep::sql {

// Every connection that is opened in this scope knows it as "fts3tokenize".
class SyncModule {
 public:
  SyncModule();
  ~SyncModule();
  SyncModule(const SyncModule&) = delete;
  SyncModule& operator=(const SyncModule&) = delete;
};

}  // namespace lockstep::sql
