// Moves money between two accounts, exactly once for each transfer, while nodes fail.

import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';

// This driver takes one host for each URL.
const URLS =
  process.env.DATABASE_URL?.split(' ') ??
  [5433, 5434, 5435].map((port) => `postgresql://postgres@127.0.0.1:${port}/postgres`);
const TRANSFERS = 100;
const ATTEMPTS = 30;

// Serialization failure, deadlock, unknown outcome, shutdown, no majority.
const RETRYABLE = new Set(['40001', '40P01', '40003', '57P01', '57P03']);

let client = null;
let connections = 0;

async function transfer(source, target, amount) {
  // One key for all attempts: after 40003 or a lost connection, one may have committed.
  const key = randomUUID();
  for (let number = 1; ; number++) {
    try {
      return await attempt(key, source, target, amount);
    } catch (error) {
      await client?.query('ROLLBACK').catch(disconnect);
      const sqlstate = error instanceof pg.DatabaseError ? error.code : null;
      if (number === ATTEMPTS || (sqlstate && !RETRYABLE.has(sqlstate))) throw error;
      console.log('retrying after', sqlstate ?? 'a lost connection');
      await sleep(Math.random() * Math.min(2000, 10 * 2 ** number));
    }
  }
}

async function attempt(key, source, target, amount) {
  client ??= await connect();
  const insert = 'INSERT INTO transfers VALUES ($1, $2, $3, $4) ON CONFLICT (id) DO NOTHING';
  const update = 'UPDATE accounts SET balance = balance + $1 WHERE id = $2';

  await client.query('BEGIN ISOLATION LEVEL SERIALIZABLE');
  if ((await client.query(insert, [key, source, target, amount])).rowCount === 1) {
    await client.query(update, [-amount, source]);
    await client.query(update, [amount, target]);
  }
  await client.query('COMMIT');
}

async function connect() {
  const connectionString = URLS[connections++ % URLS.length];
  const next = new pg.Client({ connectionString, connectionTimeoutMillis: 5000 });
  // The next query reports a connection that was lost while idle.
  next.on('error', () => {});
  await next.connect();
  return next;
}

function disconnect() {
  client.end();
  client = null;
}

for (let number = 1; number <= TRANSFERS; number++) {
  await transfer(1, 2, 10);
  console.log('transfer', number, 'is done');
  // Leaves time to kill a node.
  await sleep(150);
}
disconnect();
