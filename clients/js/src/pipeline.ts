// The bodies of Hrana pipelines: their types, their JSON, and the responses that the client makes itself.

export interface Text {
  sql?: unknown;
  sql_id?: unknown;
  want_rows?: boolean;
}

export interface Condition {
  type?: string;
  step?: number;
  cond?: Condition;
  conds?: Condition[];
}

export interface Step {
  stmt?: Text | undefined;
  condition?: Condition | null | undefined;
}

export interface Operation extends Text {
  type?: string;
  stmt?: Text;
  batch?: { steps?: Step[] };
}

export interface PipelineBody {
  baton?: unknown;
  requests: Operation[];
}

export interface Failure {
  code: string;
  message: string;
}

/** The result of a statement, or that of a batch. */
export interface Outcome {
  rows?: { value?: unknown }[][];
  step_results?: (Outcome | null)[];
  step_errors?: (Failure | null)[];
}

export interface Result {
  type: string;
  error?: Failure;
  response?: { type?: string; result?: Outcome };
}

export interface PipelineResponse {
  baton?: string | null;
  results: Result[];
}

export const NO_ROWS = { cols: [], rows: [], affected_row_count: 0, last_insert_rowid: null };

/** Keeps the text of floating-point values for `toJson`, because JSON.stringify would change 1e999 and -0.0. */
export function fromJson<T>(text: string): T {
  return JSON.parse(text.replace(/"value"\s*:\s*(-?\d[\d.eE+-]*)/g, '"float_text":"$1"'));
}

export function toJson(body: PipelineBody | PipelineResponse): string {
  return JSON.stringify(body).replace(/"float_text":"([\d.eE+-]*)"/g, '"value":$1');
}

export function failuresOf(results: readonly Result[]): Failure[] {
  return results.flatMap(({ error, response }) => [error, ...response?.result?.step_errors ?? []])
    .filter((each): each is Failure => Boolean(each));
}

/** Returns undefined if the response is not one of the protocol. Only status 200 has a `response`. */
export function parseResponse(status: number, text: string):
  { response?: PipelineResponse; failures: Failure[] } | undefined {
  try {
    const body = fromJson<PipelineResponse & Failure>(text);
    if (status !== 200) return typeof body.code === "string" ? { failures: [body] } : undefined;
    return { response: body, failures: failuresOf(body.results) };
  } catch {
    return undefined;
  }
}

/** Returns the successful response to a request that only abandons its stream. */
export function abandonedResponse({ requests }: PipelineBody): string {
  const results = requests
    .map(({ type }) => ({ type: "ok", response: type === "execute" ? { type, result: NO_ROWS } : { type } }));
  return JSON.stringify({ baton: null, base_url: null, results });
}

/** Returns a response in which every statement fails, and which has `baton` unless the request closes its stream. */
export function failedResponse(body: PipelineBody, error: Failure, baton: string): string {
  const results = body.requests.map(({ type = "" }) =>
    ["store_sql", "close_sql", "close"].includes(type) ? { type: "ok", response: { type } } : { type: "error", error });
  return JSON.stringify({ baton: closes(body) ? null : baton, base_url: null, results });
}

export function closes({ requests }: PipelineBody): boolean {
  return requests[requests.length - 1]?.type === "close";
}
