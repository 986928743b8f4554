// The console in Chromium, against real nodes. SHARDDB names the binary; SHOTS a folder for screenshots.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import os from "node:os";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { chromium } from "playwright-core";

const PATIENCE = 90_000;
const EVIL = "<script>window.hacked = true</script><img src=x>";
const dir = fs.mkdtempSync(`${os.tmpdir()}/console-`);
const [nodes, children, problems] = [[], [], []];
let browser, page;

async function freePort() {
  const server = net.createServer().listen(0, "127.0.0.1");
  await new Promise((resolve) => server.once("listening", resolve));
  const { port } = server.address();
  await new Promise((resolve) => server.close(resolve));
  return port;
}

async function eventually(what, holds) {
  for (
    const end = Date.now() + PATIENCE;
    !(await Promise.resolve()
      .then(holds)
      .catch(() => false));
    await sleep(100)
  ) {
    assert.ok(Date.now() < end, `never: ${what}`);
  }
}

function start(at) {
  const listen = Object.entries(nodes[at].ports).flatMap(([name, port]) => [`--${name}-listen`, `127.0.0.1:${port}`]);
  const join = nodes
    .slice(0, 3)
    .map(({ ports }) => `127.0.0.1:${ports.rpc}`)
    .join();
  const env = { ...process.env, SHARDDB_HBA_FILE: `${dir}/hba`, SHARDDB_LOG: "error" };
  nodes[at].process = spawn(
    process.env.SHARDDB,
    ["start", "--with-parent", "--data-dir", `${dir}/${at}`, "--join", join, ...listen],
    { env, stdio: ["pipe", "ignore", "inherit"] },
  );
  children.push(nodes[at].process);
}

const psqlArguments = (at) => [
  "-XqAt",
  "-v",
  "ON_ERROR_STOP=1",
  `postgresql://postgres@127.0.0.1:${nodes[at].ports.sql}/postgres`,
];
const sql = (at, text) =>
  execFileSync("psql", [...psqlArguments(at), "-c", text], { encoding: "utf8", stdio: "pipe" }).trim();
const idOf = (at) => sql(at, "SELECT node_id FROM sharddb.waits WHERE pid = pg_backend_pid()");
const address = (at) => `127.0.0.1:${nodes[at].ports.http}`;

function session(at, text) {
  const own = spawn("psql", psqlArguments(at));
  own.said = "";
  [own.stdout, own.stderr].forEach((stream) => stream.on("data", (data) => (own.said += data)));
  own.stdin.write(`${text}\n`);
  children.push(own);
  return own;
}

function post(path, headers, body) {
  return new Promise((resolve, reject) => {
    const request = http.request(`http://${address(0)}/console/${path}`, {
      method: "POST",
      headers: { "content-type": "application/json", ...headers },
    });
    request.on("response", async (response) =>
      resolve({ status: response.statusCode, body: JSON.parse((await response.toArray()).join("")) }),
    );
    request
      .on("error", reject)
      .end(JSON.stringify({ user: "postgres", database: "postgres", sql: "SELECT 1", ...body }));
  });
}

const open = (title) => page.getByRole("link", { name: title }).click();
const see = (text) => page.getByText(text).first().waitFor();
const shoot = async (name) =>
  process.env.SHOTS && (await page.screenshot({ path: `${process.env.SHOTS}/${name}.png` }));

async function clearEditor() {
  await page.getByRole("textbox", { name: "SQL" }).press("ControlOrMeta+a");
  await page.keyboard.press("Backspace");
}

async function type(text, button = "Run") {
  await open("SQL");
  await clearEditor();
  await page.keyboard.insertText(text);
  await page.keyboard.press("Escape");
  await page.getByRole("button", { name: button, exact: true }).click();
}

before(async () => {
  fs.writeFileSync(`${dir}/hba`, "host all postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n");
  while (nodes.length < 4)
    nodes.push({ ports: { sql: await freePort(), rpc: await freePort(), http: await freePort() } });
  [0, 1, 2].forEach(start);
  for (const at of [0, 1, 2]) await eventually("a cluster", () => sql(at, "SELECT 1"));
  sql(
    0,
    `CREATE TABLE accounts (id int PRIMARY KEY, balance int); INSERT INTO accounts SELECT i, 100 FROM generate_series(1, 1000) i;
    CREATE TABLE "${EVIL}" (id int PRIMARY KEY, said text); INSERT INTO "${EVIL}" VALUES (1, '${EVIL}'); CREATE ROLE clerk LOGIN PASSWORD 'secret'`,
  );
  sql(
    0,
    `SELECT sharddb.split_table('accounts', 500), sharddb.split_table('"${EVIL}"', 1), sharddb.set_setting('repair.after_ms', '5000')`,
  );

  browser = await chromium.launch({ executablePath: execFileSync("which", ["chromium"], { encoding: "utf8" }).trim() });
  page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  page.setDefaultTimeout(PATIENCE);
  page.on("pageerror", (error) => problems.push(error.message));
  page.on("console", (message) => message.text().includes("Content Security Policy") && problems.push(message.text()));
  page.on("request", (request) => new URL(request.url()).host !== address(0) && problems.push(request.url()));
  await page.goto(`http://${address(0)}/`);
});

after(async () => {
  await browser?.close();
  children.forEach((child) => child.kill("SIGKILL"));
  fs.rmSync(dir, { recursive: true, force: true, maxRetries: 10 });
});

test("a trusted caller needs no form", () => see("Any one node can be lost now"));

test("a query shows its rows, its plan and its error", async () => {
  await type("SELECT sum(balance) AS total, NULL AS nothing FROM accounts");
  await page.getByRole("cell", { name: "100000" }).waitFor();
  await type("SELECT count(*) FROM accounts a JOIN accounts b USING (id)", "Explain analyze");
  await page.getByRole("list", { name: "Plan" }).getByText("on accounts").first().waitFor();
  await type("SELECT missing");
  await see('column "missing" does not exist');

  await clearEditor();
  await page.keyboard.type("SELECT * FROM acc");
  await page.getByRole("option", { name: "accounts" }).waitFor();
});

test("Explain plans one statement and runs none", async () => {
  sql(0, "CREATE TABLE keep AS SELECT generate_series(1, 5) AS id");
  for (const button of ["Explain", "Explain analyze"]) {
    await type("SELECT 1; DELETE FROM keep;", button);
    await see("the text has several statements");
    await type("DELETE FROM keep WHERE ';' <> ''; -- all", "Explain");
    await page.getByRole("list", { name: "Plan" }).getByText("on keep").first().waitFor();
  }
  await type("ANALYZE DELETE FROM keep", "Explain");
  await see("syntax error");
  assert.equal(sql(0, "SELECT count(*) FROM keep"), "5");
  sql(0, "DROP TABLE keep");
});

test("a running query is cancelled", async () => {
  const running = () => sql(1, "SELECT count(*) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'");
  await type("SELECT pg_sleep(600)");
  await eventually("the query", () => running() === "1");
  await page.getByRole("button", { name: "Cancel" }).click();
  await eventually("its end", () => running() === "0");
});

test("a statement of another node has its plan", async () => {
  sql(2, "SELECT balance FROM accounts WHERE id = 7");
  await open("Statements");
  await page.getByRole("button", { name: "SELECT balance FROM accounts WHERE id = $1" }).click();
  await see("Index Cond: (id = ");
});

test("names, statements and values stay text", async () => {
  await type(`TABLE "${EVIL}"`);
  await page.getByRole("cell", { name: EVIL }).waitFor();
  for (const title of ["Data", "Ranges", "Statements"]) {
    await open(title);
    await page.getByRole("heading", { name: title, level: 1 }).waitFor();
    await see(EVIL);
    assert.equal(await page.evaluate(() => window.hacked ?? document.querySelector("main script, main img")), null);
  }
});

test("a blocked session of another node is found and cancelled", async () => {
  const holder = session(1, "BEGIN; UPDATE accounts SET balance = 0 WHERE id = 1 RETURNING pg_backend_pid();");
  await eventually("the lock", () => holder.said);
  const waiter = session(2, "UPDATE accounts SET balance = 1 WHERE id = 1;");
  await open("Sessions");
  const row = page
    .getByRole("row")
    .filter({ hasText: `waits for ${holder.said.trim()}` })
    .first();
  await row.getByText(`node ${idOf(2)}`).waitFor();
  await shoot("sessions");
  await row.getByRole("button", { name: "Cancel" }).click();
  await eventually("the error", () => waiter.said.includes("canceling statement due to user request"));
  await see("No session waits for a lock");
  holder.stdin.end();
});

test("a backup is listed", async () => {
  sql(1, `SELECT sharddb.backup('file://${dir}/backup', continuous => true)`);
  await open("Jobs");
  await page.getByRole("button", { name: "Pause" }).click();
  await see("paused");
  await shoot("jobs");
});

test("requests of other origins are refused", async () => {
  assert.equal((await post("query", { origin: `http://${address(0)}` })).status, 200);
  for (const origin of [{}, { origin: "null" }, { origin: "http://other.test" }, { origin: `http://${address(1)}` }]) {
    assert.equal((await post("query", origin)).status, 403);
  }
  // Anyone's DNS may give a name this address.
  assert.equal((await post("query", { host: "other.test", origin: "http://other.test" })).status, 401);

  const other = await browser.newPage();
  await other.goto(`http://${address(1)}/health`);
  const body = JSON.stringify({ user: "postgres", database: "postgres", sql: "CREATE TABLE planted ()" });
  await other.evaluate(
    ([url, body]) => fetch(url, { method: "POST", mode: "no-cors", body }).catch(() => null),
    [`http://${address(0)}/console/query`, body],
  );
  assert.equal(sql(0, "SELECT to_regclass('planted')"), "");
  await other.close();
});

test("a token is good for its own role only", async () => {
  const origin = { origin: `http://${address(0)}` };
  sql(0, "CREATE ROLE other LOGIN PASSWORD 'secret'");
  const { token } = (await post("login", origin, { user: "other", password: "secret" })).body;
  const status = async (body) => (await post("query", { ...origin, authorization: `Bearer ${token}` }, body)).status;
  assert.deepEqual(
    [
      await status({ user: "other" }),
      await status({ user: "clerk" }),
      await status({ user: "other", explain_as: "postgres" }),
    ],
    [200, 401, 403],
  );
  await post("logout", { ...origin, authorization: `Bearer ${token}` });
  assert.equal(await status({ user: "other" }), 401);
});

test("a killed node is shown, and so is its repair", async () => {
  await open("Overview");
  const id = idOf(2);
  nodes[2].process.kill("SIGKILL");
  await see(`Node ${id} is down. No node can be lost now`);
  await shoot("down");
  start(3);
  await see(`Node ${id} is down. Any one node can be lost now`);
  await open("Events");
  await page
    .getByRole("row")
    .filter({ hasText: `node ${id}` })
    .first()
    .waitFor();
});

test("a role logs in with its password, and sees only its own", async () => {
  await page.getByRole("button", { name: "Log out" }).click();
  await page.getByLabel("Role").fill("clerk");
  await page.getByLabel("Password").fill("wrong");
  await page.keyboard.press("Enter");
  await see("password authentication failed");
  await shoot("login");
  await page.getByLabel("Password").fill("secret");
  await page.keyboard.press("Enter");

  await open("Statements");
  await see("No statement that you may see");
  await type("TABLE accounts");
  await see("permission denied for table accounts");
  sql(0, "ALTER ROLE clerk PASSWORD 'another'");
  await open("Overview");
  await page.getByLabel("Password").waitFor();
});

test("without a majority, a new page shows whom the node reaches", async () => {
  [1, 3].forEach((at) => nodes[at].process.kill("SIGKILL"));
  await eventually("the outage", async () => (await fetch(`http://${address(0)}/ready`)).status === 503);
  await page.evaluate(() => window.sessionStorage.clear());
  await page.reload();
  await see(/It reaches 1 of the \d voters of meta/);
  await see(`127.0.0.1:${nodes[1].ports.rpc}: connection refused`);
  await see("Statements a second");
  await shoot("outage");
});

test("the page has had no error, and has asked no other host", () => assert.deepEqual(problems, []));
