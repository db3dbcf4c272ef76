// The PRAGMAs that the driver has to know.

package lockstep

import (
	"slices"
	"strings"

	"lockstep/internal/sqltext"
)

// connectionPragmas are the PRAGMAs that the server keeps with a stream beyond a transaction.
var connectionPragmas = []string{
	"analysis_limit", "automatic_index", "case_sensitive_like", "count_changes", "foreign_keys",
	"full_column_names", "ignore_check_constraints", "legacy_alter_table", "lockstep_dqs_ddl", "lockstep_dqs_dml", "query_only",
	"recursive_triggers", "reverse_unordered_selects", "short_column_names", "trusted_schema",
}

// fixedPragmas cannot be changed on a cluster. SQLite responds to an assignment with the value that
// is in force afterwards, but release 0.3.0 responds with no row.
var fixedPragmas = []string{
	"busy_timeout", "hard_heap_limit", "journal_mode", "journal_size_limit", "locking_mode",
	"max_page_count", "mmap_size", "secure_delete", "soft_heap_limit", "threads", "wal_autocheckpoint",
}

// noCheckpoint is SQLite's result for a database that has no WAL to checkpoint. Nodes do that themselves.
const noCheckpoint = "SELECT 0 AS busy, -1 AS log, -1 AS checkpointed"

// setting is one of connectionPragmas. The assignment is the SQL after its name, such as "=on".
type setting struct{ name, assignment string }

// classifyPragma completes a PRAGMA statement. head has its first tokens.
func (s *statement) classifyPragma(head []sqltext.Token) {
	name, next := head[1], head[2]
	if next.Is(".") {
		name, next = head[3], head[4]
	}
	assigns := next.Is("=", "(")
	switch lower := strings.ToLower(name.Name()); {
	case slices.Contains(connectionPragmas, lower):
		s.verb = verbRead
		if assigns {
			s.setting = setting{lower, s.sql[next.Start-head[0].Start:]}
		}
	case assigns && slices.Contains(fixedPragmas, lower):
		s.verb, s.sql = verbRead, s.sql[:name.End()-head[0].Start]
	case lower == "wal_checkpoint":
		s.verb, s.sql = verbRead, noCheckpoint
	}
}
