import { type JSX, render } from "preact";
import { useEffect, useState } from "preact/hooks";
import "uplot/dist/uPlot.min.css";
import { type Login, Unauthorized, logIn, logOut, savedLogin } from "./api";
import { EditorRunContext, useEditorRun } from "./editor_run";
import { Failure } from "./live";
import { Cron } from "./pages/cron";
import { Data } from "./pages/data";
import { Events } from "./pages/events";
import { Jobs } from "./pages/jobs";
import { LoginForm } from "./pages/login";
import { Overview } from "./pages/overview";
import { Ranges } from "./pages/ranges";
import { Regions } from "./pages/regions";
import { Sessions } from "./pages/sessions";
import { Sql } from "./pages/sql";
import { Statements } from "./pages/statements";
import { Badge, NodeName } from "./parts";
import { Peers, useOwnView } from "./peers";
import { finishSignOn, isBackFromProvider } from "./sso";
import "./style.css";

const PAGES = { Overview, Ranges, Regions, Statements, Sessions, Data, Jobs, Cron, Events, SQL: Sql };

function link(title: string): string {
  return `#${title.toLowerCase()}`;
}

function setTheme(theme: string | null): void {
  document.documentElement.dataset.theme =
    theme ?? (matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light");
}

function switchTheme(): void {
  localStorage.setItem("theme", document.documentElement.dataset.theme === "dark" ? "light" : "dark");
  setTheme(localStorage.getItem("theme"));
}

function Console({ login, leave }: { login: Login; leave: () => void }): JSX.Element {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const follow = (): void => setHash(location.hash);
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);

  const editorRun = useEditorRun();
  const askAndLeave = (): void => {
    if (!editorRun.running || confirm("A statement is still running. Cancel it and log out?")) leave();
  };

  const [title, Page] = Object.entries(PAGES).find(([title]) => link(title) === hash) ?? ["Overview", Overview];
  document.title = `${title} · ShardDB`;
  return (
    <div class="console">
      <nav>
        <div class="brand">
          <img src="console/icon.svg" alt="" />
          ShardDB
        </div>
        {Object.keys(PAGES).map((own) => (
          <a href={link(own)} aria-current={own === title ? "page" : undefined}>
            {own} {own === "SQL" && editorRun.running && <Badge tone="good">running</Badge>}
          </a>
        ))}
        <footer>
          <span>
            {login.user} on <NodeName node={login.node} />
          </span>
          <button class="plain" onClick={switchTheme}>
            Light or dark
          </button>
          <button class="plain" onClick={askAndLeave}>
            Log out
          </button>
        </footer>
      </nav>
      <main>
        <h1>{title}</h1>
        <EditorRunContext.Provider value={editorRun}>
          <Page />
        </EditorRunContext.Provider>
      </main>
    </div>
  );
}

/** The node serves no SQL, perhaps because it still waits for the others. */
function Unavailable({ reason }: { reason: string }): JSX.Element {
  const own = useOwnView().data;
  return (
    <div class="login unavailable">
      <Failure>
        <span>{reason}</span>
        <button onClick={() => location.reload()}>Try again</button>
      </Failure>
      {own && <Peers report={own.report} />}
    </div>
  );
}

function App(): JSX.Element {
  const [state, setState] = useState<Login | Error | "form">();
  const [refusal, setRefusal] = useState<string>();
  useEffect(() => {
    const { user, database } = savedLogin() ?? { user: "postgres", database: "postgres" };
    const refuse = (error: Error): void => {
      setRefusal(error.message);
      setState("form");
    };
    if (isBackFromProvider()) finishSignOn().then(setState, refuse);
    else
      logIn(user, database).then(setState, (error: Error) => setState(error instanceof Unauthorized ? "form" : error));
    addEventListener("unauthorized", () => setState("form"));
  }, []);

  const enter = (login: Login): void => {
    setRefusal(undefined);
    setState(login);
  };

  if (state === undefined)
    return (
      <p class="empty loading" role="status">
        Loading…
      </p>
    );
  if (state === "form") return <LoginForm done={enter} refusal={refusal} />;
  if (state instanceof Error) return <Unavailable reason={state.message} />;
  return <Console login={state} leave={() => void logOut().then(() => setState("form"))} />;
}

setTheme(localStorage.getItem("theme"));
render(<App />, document.body);
