// The editor's run. It outlasts the editor's page, since to drop its request would cancel it.

import { createContext } from "preact";
import { useEffect, useState } from "preact/hooks";
import { type Answer, type Options, run, savedLogin } from "./api";
import { remember } from "./history";

export interface EditorRun {
  running?: AbortController;
  last?: { answer: Answer | Error; millis: number };
  /** The history gets the text without its prefix. */
  start: (prefix: string, text: string, options: Options & { database: string }) => Promise<Answer | Error>;
}

export const EditorRunContext = createContext<EditorRun | null>(null);

/** The run ends with the component that calls this. */
export function useEditorRun(): EditorRun {
  const [running, setRunning] = useState<AbortController>();
  const [last, setLast] = useState<EditorRun["last"]>();
  useEffect(() => {
    if (!running) return;
    const ask = (event: Event): void => event.preventDefault();
    addEventListener("beforeunload", ask);
    return () => {
      removeEventListener("beforeunload", ask);
      running.abort();
    };
  }, [running]);

  const start: EditorRun["start"] = async (prefix, text, options) => {
    const [stop, begun] = [new AbortController(), performance.now()];
    setRunning(stop);
    const answer = await run(prefix + text, { ...options, signal: stop.signal }).catch((error: Error) => error);

    // After a logout nothing of the role may stay in the browser.
    if (savedLogin()) remember(text, options.database, answer instanceof Error || answer.error !== null);
    setLast({ answer, millis: performance.now() - begun });
    setRunning(undefined);
    return answer;
  };
  return { running, last, start };
}
