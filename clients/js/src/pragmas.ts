// The PRAGMAs that SQLite keeps for a connection. libSQL's client opens a stream for each call, so the Cluster keeps
// their values, and sets them on every stream.

/** Maps a name to the integer that the server has reported for it. */
export type Pragmas = Map<string, string>;

const NAMES = new Set([
  "analysis_limit", "automatic_index", "case_sensitive_like", "count_changes", "foreign_keys", "full_column_names",
  "ignore_check_constraints", "legacy_alter_table", "lockstep_dqs_ddl", "lockstep_dqs_dml", "query_only",
  "recursive_triggers", "reverse_unordered_selects", "short_column_names", "trusted_schema",
]);

export function isConnectionPragma(name: string): boolean {
  return NAMES.has(name);
}

/** Returns the statement that reads a PRAGMA's value. */
export function pragmaQuery(name: string): string {
  // SQLite does not report this one.
  return name === "case_sensitive_like" ? "SELECT 'a' NOT LIKE 'A'" : `PRAGMA ${name}`;
}
