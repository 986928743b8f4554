/** A running node. */
export interface Node {
  /** For any PostgreSQL driver. */
  readonly url: string;
  /** Ends the node and deletes its data. */
  stop(): Promise<void>;
}

/** The path of the command `sharddb`. */
export const binary: string;

/** Starts an empty node on loopback with these server settings. It lives no longer than this process. */
export function start(settings?: Record<string, string | number>): Promise<Node>;
