import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { type Login, logIn, savedLogin } from "../api";
import { Failure } from "../live";
import { beginSignOn, hasProvider } from "../sso";

export function LoginForm({ done, refusal }: { done: (login: Login) => void; refusal?: string }): JSX.Element {
  const [error, setError] = useState(refusal);
  const [offersSignOn, setOffersSignOn] = useState(false);
  useEffect(() => void hasProvider().then(setOffersSignOn, () => undefined), []);

  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const field = (name: string): string => form.get(name) as string;
    const [user, database] = [field("user"), field("database")];
    const attempt =
      event.submitter?.id === "sign-on"
        ? beginSignOn(user, database)
        : logIn(user, database, { password: field("password") }).then(done);
    attempt.catch((error: Error) => setError(error.message));
  };

  return (
    <form class="login card" onSubmit={submit}>
      <div class="brand">
        <img src="console/icon.svg" alt="" />
        ShardDB
      </div>
      <label>
        Role
        <input name="user" defaultValue={savedLogin()?.user ?? "postgres"} autocomplete="username" required />
      </label>
      <label>
        Password
        <input name="password" type="password" autocomplete="current-password" autofocus />
      </label>
      <label>
        Database
        <input name="database" defaultValue={savedLogin()?.database ?? "postgres"} required />
      </label>
      {!isSecureContext && <p class="note">This node has no certificate: the password crosses the network in clear.</p>}
      {error !== undefined && <Failure>{error}</Failure>}
      <button class="primary">Log in</button>
      {offersSignOn && <button id="sign-on">Use single sign-on</button>}
    </form>
  );
}
