// The requests to the node that has served the page.

export interface Login {
  user: string;
  database: string;
  node: number;
  token?: string;
}

export interface Report {
  severity: string;
  code: string;
  message: string;
  detail: string | null;
  hint: string | null;
  position: number | null;
}

export interface Outcome {
  columns: [name: string, type: string][] | null;
  rows: (string | null)[][];
  count: number;
  /** Some values were too large. */
  omits_values: boolean;
  tag: string;
}

export interface Answer {
  results: Outcome[];
  notices: Report[];
  error: Report | null;
}

export interface Options {
  params?: string[];
  database?: string;
  typed?: boolean;
  /** A result of typed SQL may have 100,000 rows instead of 1,000. */
  long?: boolean;
  /** Nothing runs unless the text is a single statement. */
  single?: boolean;
  /** The text is a statement of this role, and is only planned. */
  explain_as?: string;
  signal?: AbortSignal;
}

/** The server does not accept the login, or no longer. */
export class Unauthorized extends Error {}

const KEY = "login";

export function savedLogin(): Login | null {
  return JSON.parse(sessionStorage.getItem(KEY) ?? "null") as Login | null;
}

/** A name in the browser's storage, of the present role alone. */
export function ownKey(name: string): string {
  return `${name} ${savedLogin()?.user}`;
}

export async function post<T>(path: string, body: object, signal?: AbortSignal): Promise<T> {
  const token = savedLogin()?.token;
  const headers = { "Content-Type": "application/json", ...(token && { Authorization: `Bearer ${token}` }) };
  const response = await fetch(`console/${path}`, {
    method: "POST",
    headers,
    body: JSON.stringify(body),
    signal,
  }).catch(() => {
    throw new Error(
      signal?.aborted ? "Cancelled." : "This node does not answer. Every other node has the console too.",
    );
  });
  if (response.ok) return (await response.json()) as T;

  const { reason } = (await response.json().catch(() => ({ reason: response.statusText }))) as { reason: string };
  throw response.status === 401 ? new Unauthorized(reason) : new Error(reason);
}

/** What the user brings back from the identity provider. */
interface Grant {
  code: string;
  verifier: string;
  redirect_uri: string;
  issuer: string | null;
}

export async function logIn(
  user: string,
  database: string,
  proof?: { password: string } | { grant: Grant },
): Promise<Login> {
  const answer = await post<{ node: number; token?: string }>("login", { user, database, ...proof });
  const login = { token: savedLogin()?.token, user, database, ...answer };
  sessionStorage.setItem(KEY, JSON.stringify(login));
  return login;
}

export async function logOut(): Promise<void> {
  await post("logout", {}).catch(() => undefined);
  // With the editor's draft and history.
  sessionStorage.clear();
}

export async function run(sql: string, { signal, ...options }: Options = {}): Promise<Answer> {
  const login = savedLogin();
  try {
    return await post<Answer>(
      "query",
      { user: login?.user, sql, ...options, database: options.database ?? login?.database },
      signal,
    );
  } catch (error) {
    // A role may be refused one database and let into another.
    if (error instanceof Unauthorized && (options.database ?? login?.database) === login?.database)
      dispatchEvent(new Event("unauthorized"));
    throw error;
  }
}

/** The rows of a query, with numbers, arrays and booleans as JSON has them. */
export async function query<Row>(sql: string, options?: Options): Promise<Row[]> {
  const answer = await run(`SELECT row_to_json(r) FROM (${sql}) r`, options);
  if (answer.error) throw new Error(answer.error.message);
  return (answer.results[0]?.rows ?? []).map(([row]) => JSON.parse(row ?? "null") as Row);
}

/** What the node says of itself and its peers. It needs no majority for that. */
export function ownView<View>(signal: AbortSignal): Promise<View> {
  const { user, database } = savedLogin() ?? { user: "postgres", database: "postgres" };
  return post<View>("peers", { user, database }, signal);
}
