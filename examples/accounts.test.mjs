// A test on a throw-away node from the npm package.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { URL } from "node:url";
import pg from "pg";
import { start } from "sharddb";

test("an account cannot be overdrawn", async (t) => {
  const node = await start();
  const client = new pg.Client(node.url);
  t.after(() => client.end().finally(node.stop));
  await client.connect();
  await client.query(await readFile(new URL("schema.sql", import.meta.url), "utf8"));

  const withdraw = "UPDATE accounts SET balance = balance - $1 WHERE id = 1 RETURNING balance";
  assert.deepEqual((await client.query(withdraw, [6000])).rows, [{ balance: "4000" }]);
  await assert.rejects(client.query(withdraw, [6000]), { code: "23514" });
});
