// A login through the identity provider. The tab keeps its state while the user is away.
import { type Login, logIn, post } from "./api";

const KEY = "sign-on";

interface Pending {
  user: string;
  database: string;
  redirect_uri: string;
  state: string;
  verifier: string;
  hash: string;
}

export async function hasProvider(): Promise<boolean> {
  return (await post<{ provider: boolean }>("methods", {})).provider;
}

export async function beginSignOn(user: string, database: string): Promise<void> {
  const wish = { user, database, redirect_uri: location.origin + location.pathname };
  const { url, state, verifier } = await post<{ url: string; state: string; verifier: string }>("authorize", wish);
  sessionStorage.setItem(KEY, JSON.stringify({ ...wish, state, verifier, hash: location.hash } satisfies Pending));
  location.assign(url);
}

export function isBackFromProvider(): boolean {
  return new URLSearchParams(location.search).has("state");
}

export async function finishSignOn(): Promise<Login> {
  const answer = new URLSearchParams(location.search);
  const pending = JSON.parse(sessionStorage.getItem(KEY) ?? "null") as Pending | null;
  sessionStorage.removeItem(KEY);
  history.replaceState(null, "", location.pathname + (pending?.hash ?? ""));
  if (!pending || pending.state !== answer.get("state")) throw new Error("This login was not begun in this tab.");

  const code = answer.get("code");
  if (code === null)
    throw new Error(`The provider has refused: ${answer.get("error_description") ?? answer.get("error")}`);
  const { user, database, verifier, redirect_uri } = pending;
  return logIn(user, database, { grant: { code, verifier, redirect_uri, issuer: answer.get("iss") } });
}
