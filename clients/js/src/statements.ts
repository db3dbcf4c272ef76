// Splits SQL text into statements, and classifies them by their words. A statement of an unknown kind may write.
import { isConnectionPragma } from "./pragmas.js";

/**
 * `other` is any statement that may write, and `control` one that neither writes nor ends a transaction. `pragma`
 * reads or sets a connection PRAGMA.
 */
export type Kind = "read" | "control" | "pragma" | "begin" | "commit" | "rollback" | "other";

export interface Statement {
  kind: Kind;
  /** Its offsets in the text, without the semicolon. */
  start: number;
  end: number;
  /** The connection PRAGMA that it sets. */
  setsPragma?: string;
  /** It is a BEGIN that is neither exclusive nor read-only. */
  canConflict?: boolean;
  /** It is a BEGIN or a SAVEPOINT. */
  mayBegin?: boolean;
  /** It creates a TEMP object or attaches a database. */
  addsTemp?: boolean;
  /** These list the COUNTERS that it calls before it has changed a row, and those that it gives a new value. */
  usesCounters: string[];
  setsCounters: string[];
}

/** The SQL functions that report on a connection's earlier statements. */
export const COUNTERS = ["last_insert_rowid", "changes", "total_changes"];

const KINDS = new Map<string, Kind>([
  ["select", "read"], ["values", "read"], ["explain", "read"], ["with", "read"], ["savepoint", "control"],
  ["begin", "begin"], ["commit", "commit"], ["end", "commit"], ["rollback", "rollback"],
]);
const TOKENS =
  /--[^\n]*|\/\*[^]*?(?:\*\/|$)|'[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|[\w$\u0080-\ufefe\uff00-\uffff]+|\S/g;
const TRIGGER = /^(explain (query plan )?)?create (temp |temporary )?trigger /;
const TEMP_OBJECT = /^create (temp |temporary |(\w+ ){1,5}["'`[]?temp["'`\]]? \. )/;
const HEAD_WORDS = 9;

export function splitStatements(sql: string): Statement[] {
  const statements: Statement[] = [];
  let words: string[] = [];
  let start = 0;
  let end = 0;
  for (const { 0: token = "", index = 0 } of sql.matchAll(TOKENS)) {
    if (token.startsWith("--") || token.startsWith("/*")) continue;
    if (token === ";" && !isInTrigger(words)) {
      if (words.length > 0) statements.push(classify(words, start, end));
      words = [];
    } else {
      if (words.push(token.toLowerCase()) === 1) start = index;
      end = index + token.length;
    }
  }
  if (words.length > 0) statements.push(classify(words, start, end));
  return statements;
}

function headOf(words: readonly string[]): string {
  return words.slice(0, HEAD_WORDS).join(" ");
}

/** A trigger ends with "; END". */
function isInTrigger(words: readonly string[]): boolean {
  return TRIGGER.test(headOf(words)) && words.slice(-2).join(" ") !== "; end";
}

function unquote(word = ""): string {
  return /^["'`[]/.test(word) ? word.slice(1, -1) : word;
}

function classify(words: readonly string[], start: number, end: number): Statement {
  const [first = ""] = words;
  const verb = first === "with" ? words.find((word) => ["into", "update", "delete"].includes(word)) : first;
  const statement: Statement = {
    kind: KINDS.get(verb ?? first) ?? "other", start, end, usesCounters: [], setsCounters: [],
    mayBegin: first === "begin" || first === "savepoint",
    addsTemp: first === "attach" || TEMP_OBJECT.test(headOf(words)),
  };
  if (verb === "insert" || verb === "replace" || verb === "into") {
    statement.setsCounters = ["last_insert_rowid", "changes"];
  } else if (verb === "update" || verb === "delete") {
    statement.setsCounters = ["changes"];
  } else if (first === "rollback" && words.includes("to")) {
    statement.kind = "control";
  } else if (first === "begin") {
    statement.canConflict = /^begin( deferred| immediate)?( transaction)?$/.test(headOf(words));
  } else if (first === "pragma") {
    const [quotedName, next] = words.slice(words[2] === "." ? 3 : 1);
    const name = unquote(quotedName);
    if (isConnectionPragma(name)) statement.kind = "pragma";
    if (isConnectionPragma(name) && next) statement.setsPragma = name;
  }
  // A trigger, a view or a default value calls its functions later.
  if (first !== "explain" && (first !== "create" || /^create (\w+ )?table [^(]* as /.test(headOf(words)))) {
    for (let at = 2; at < words.length && words[at] !== "returning"; at++) {
      const name = words[at] === ")" && words[at - 1] === "(" ? unquote(words[at - 2]) : "";
      if (COUNTERS.includes(name)) statement.usesCounters.push(name);
    }
  }
  return statement;
}
