import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { type Login, logIn, savedLogin } from "../api";
import { Failure } from "../live";

export function LoginForm({ done }: { done: (login: Login) => void }): JSX.Element {
  const [error, setError] = useState<string>();
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const field = (name: string): string => form.get(name) as string;
    logIn(field("user"), field("database"), field("password")).then(done, (error: Error) => setError(error.message));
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
    </form>
  );
}
