// Data that is loaded again and again, and its three states.

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";

export interface Live<T> {
  data?: T;
  error?: string;
  refresh: () => void;
}

/** Loads every so many milliseconds while the page is visible; once for 0. The last data outlasts an error. */
export function useLive<T>(load: (signal: AbortSignal) => Promise<T>, every: number, inputs: unknown[] = []): Live<T> {
  const key = JSON.stringify(inputs);
  const [state, setState] = useState<{ key?: string; data?: T; error?: string }>({});
  const [round, setRound] = useState(0);

  useEffect(() => {
    const stop = new AbortController();
    let timer = 0;
    const step = async (isFirst: boolean): Promise<void> => {
      if (isFirst || !document.hidden) {
        const next = await load(stop.signal).then(
          (data) => ({ data, error: undefined }),
          (error: Error) => ({ error: error.message }),
        );
        if (stop.signal.aborted) return;
        setState((old) => ({ ...(old.key === key && old), ...next, key }));
      }
      if (every > 0) timer = setTimeout(() => void step(false), every);
    };

    void step(true);
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [key, round]);
  return { ...(state.key === key && state), refresh: () => setRound((round) => round + 1) };
}

export function Failure({ children }: { children: ComponentChildren }): JSX.Element {
  return (
    <div class="failure" role="alert">
      {children}
    </div>
  );
}

export function Loaded<T>({
  live,
  children,
}: {
  live: Live<T>;
  children: (data: T) => ComponentChildren;
}): JSX.Element {
  return (
    <>
      {live.error !== undefined && (
        <Failure>
          <span>
            {live.error} {live.data !== undefined && "What is shown is from before."}
          </span>
          <button onClick={live.refresh}>Try again</button>
        </Failure>
      )}
      {live.data !== undefined
        ? children(live.data)
        : live.error === undefined && (
            <p class="empty loading" role="status">
              Loading…
            </p>
          )}
    </>
  );
}
