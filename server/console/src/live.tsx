// Data that is loaded again and again, and its three states.

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useState } from "preact/hooks";

export interface Live<T> {
  data?: T;
  error?: string;
  /** The last load has failed or is overdue, so the data may no longer be true. */
  isStale: boolean;
  refresh: () => void;
}

/** A node that is cut off takes far longer than this to give up. */
const PATIENCE = 4000;

/** Loads every so many milliseconds while the page is visible; once for 0. The last data outlasts an error. */
export function useLive<T>(load: (signal: AbortSignal) => Promise<T>, every: number, inputs: unknown[] = []): Live<T> {
  const key = JSON.stringify(inputs);
  const [state, setState] = useState<{ key?: string; data?: T; error?: string; isLate?: boolean }>({});
  const [round, setRound] = useState(0);

  useEffect(() => {
    const stop = new AbortController();
    let timer = 0;
    const step = async (isFirst: boolean): Promise<void> => {
      if (isFirst || !document.hidden) {
        if (every > 0) timer = setTimeout(() => setState((old) => ({ ...old, isLate: true })), PATIENCE);
        const next = await load(stop.signal).then(
          (data) => ({ data, error: undefined }),
          (error: Error) => ({ error: error.message }),
        );
        if (stop.signal.aborted) return;
        clearTimeout(timer);
        setState((old) => ({ ...(old.key === key && old), ...next, key, isLate: false }));
      }
      if (every > 0) timer = setTimeout(() => void step(false), every);
    };

    void step(true);
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [key, round]);

  const { data, error, isLate = false } = state.key === key ? state : {};
  return { data, error, isStale: isLate || error !== undefined, refresh: () => setRound((round) => round + 1) };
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
      {live.isStale && live.error === undefined && (
        <p class="note problem" role="status">
          The cluster is slow to answer. What is shown is from before.
        </p>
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
