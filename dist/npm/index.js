// Throw-away ShardDB nodes for tests and experiments.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";

export const binary = fileURLToPath(new URL("bin/sharddb", import.meta.url));
const script = fileURLToPath(new URL("bin/temporary-node", import.meta.url));

/** @type {typeof import("./types.js").start} */
export async function start(settings = {}) {
  const lines = Object.entries(settings).map(([name, value]) => `${name} = ${JSON.stringify(value)}`);
  const supervisor = spawn(script, lines, { stdio: ["pipe", "pipe", "inherit"], detached: true });
  await once(supervisor, "spawn");
  const exited = once(supervisor, "exit");

  async function stop() {
    supervisor.ref();
    supervisor.stdin.destroy();
    await exited;
  }

  const answer = (await text(supervisor.stdout)).trim();
  if (!answer.startsWith("ready: postgresql:")) {
    await stop();
    throw new Error(answer);
  }

  // A node that is never stopped must not keep this process alive.
  supervisor.unref();
  return { url: answer.slice("ready: ".length), stop };
}
