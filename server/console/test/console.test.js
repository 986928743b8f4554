// The console in Chromium, against real nodes. SHARDDB names the binary; SHOTS a folder for screenshots.
// With FROM_DISK the page is that of dist, so that a change needs no new binary.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import os from "node:os";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { strFromU8, unzipSync } from "fflate";
import { chromium } from "playwright-core";

const PATIENCE = 90_000;
const EVIL = "<script>window.hacked = true</script><img src=x>";
const dir = fs.mkdtempSync(`${os.tmpdir()}/console-`);
const [nodes, children, problems] = [[], [], []];
let browser, page, providerPort;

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

function start(at, founders = nodes.slice(0, 3)) {
  const listen = Object.entries(nodes[at].ports).flatMap(([name, port]) => [`--${name}-listen`, `127.0.0.1:${port}`]);
  const join = founders.map(({ ports }) => `127.0.0.1:${ports.rpc}`).join();
  const env = { ...process.env, SHARDDB_HBA_FILE: `${dir}/hba`, SHARDDB_LOG: "error" };
  env.SHARDDB_REGION = ["east", "west", "south"][at % 3];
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

function post(path, headers, body, at = 0) {
  return new Promise((resolve, reject) => {
    const request = http.request(`http://${address(at)}/console/${path}`, {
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
const press = (name, within = page) => within.getByRole("button", { name, exact: true }).click();
const card = (name) => page.locator("section").filter({ has: page.getByRole("heading", { name }) });
const rowWith = (hasText) => page.getByRole("row").filter({ hasText }).last();
const assertNoMarkup = async () =>
  assert.equal(await page.evaluate(() => window.hacked ?? document.querySelector("main script, main img")), null);

async function shoot(name) {
  for (const theme of process.env.SHOTS ? ["dark", "light"] : []) {
    await page.evaluate((theme) => (document.documentElement.dataset.theme = theme), theme);
    await page.screenshot({ path: `${process.env.SHOTS}/${name}-${theme}.png`, animations: "disabled" });
  }
}

async function openTable(name, tab) {
  await open("Data");
  await page.reload();
  await page
    .getByRole("button")
    .and(page.getByText(name, { exact: true }))
    .click();
  await press(tab);
}

async function exported(format) {
  const [file] = await Promise.all([page.waitForEvent("download"), press(`Export ${format}`)]);
  return { name: file.suggestedFilename(), bytes: fs.readFileSync(await file.path()) };
}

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
  providerPort = await freePort();
  const provider = `issuer=http://127.0.0.1:${providerPort} audience=sharddb`;
  fs.writeFileSync(
    `${dir}/hba`,
    `host all postgres 127.0.0.1/32 trust
    host all ann 127.0.0.1/32 oauth ${provider} client_id=public
    host all bob 127.0.0.1/32 jwt ${provider} client_id=confidential client_secret=a:b+c
    host all all 127.0.0.1/32 scram-sha-256`,
  );
  while (nodes.length < 4)
    nodes.push({ ports: { sql: await freePort(), rpc: await freePort(), http: await freePort() } });
  [0, 1, 2].forEach((at) => start(at));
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
  if (process.env.FROM_DISK)
    for (const file of ["main.js", "main.css"])
      await page.route(`**/console/${file}`, (route) => route.fulfill({ path: `dist/${file}` }));
  await page.goto(`http://${address(0)}/`);
});

after(async () => {
  await browser?.close();
  children.forEach((child) => child.kill("SIGKILL"));
  fs.rmSync(dir, { recursive: true, force: true, maxRetries: 10 });
});

test("a trusted caller needs no form", () => see("Any one node can be lost now"));

test("a role logs in through the provider, for all nodes", async (t) => {
  sql(0, "CREATE ROLE ann LOGIN; CREATE ROLE bob LOGIN");
  const home = `http://${address(0)}/`;
  children.push(
    spawn("node", ["../../tools/oidc-provider/provider.js", providerPort, home], {
      stdio: ["pipe", "ignore", "ignore"],
    }),
  );
  await eventually("a provider", async () => (await fetch(`http://127.0.0.1:${providerPort}/jwks`)).ok);

  const tab = await browser.newPage();
  t.after(() => tab.close());
  tab.setDefaultTimeout(PATIENCE);
  const signOn = async (role, account) => {
    await tab.context().clearCookies();
    await tab.getByLabel("Role").fill(role);
    await press("Use single sign-on", tab);
    await tab.getByLabel("Account").fill(account);
    await tab.keyboard.press("Enter");
  };

  await tab.goto(`${home}?code=a&state=b`);
  await tab.getByText("not begun in this tab").waitFor();
  await signOn("ann", "bob");
  await tab.getByText('authentication failed for user "ann"').waitFor();

  for (const [user, method] of Object.entries({ ann: "oauth", bob: "jwt" })) {
    await signOn(user, user);
    await tab.getByText(`${user} on`).waitFor();
    assert.equal(tab.url(), home);

    const { token } = await tab.evaluate(() => JSON.parse(sessionStorage.getItem("login")));
    const headers = { origin: `http://${address(1)}`, authorization: `Bearer ${token}` };
    const { body } = await post("query", headers, { user, sql: "SELECT system_user" }, 1);
    assert.deepEqual(body.results[0].rows, [[`${method}:${user}`]]);
    await press("Log out", tab);
  }
});

test("the overview says what limits the cluster", () => see(/limits? the cluster/));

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

test("a statement goes on while other pages are open", async () => {
  const holder = session(1, "BEGIN; LOCK accounts IN SHARE MODE; SELECT 'locked';");
  await eventually("the lock", () => holder.said);
  await type("UPDATE accounts SET balance = 100 WHERE id <= 7");
  await open("Sessions");
  await see("UPDATE accounts SET balance = 100 WHERE id <= 7");
  holder.stdin.end("COMMIT;");
  await open("SQL");
  await page.locator(".note").getByText("UPDATE 7").waitFor();
});

test("what an error has rolled back is marked", async () => {
  await type("BEGIN; DELETE FROM accounts WHERE false; COMMIT; UPDATE accounts SET balance = 0; SELECT 1 / 0");
  await see("division by zero");
  assert.deepEqual(await page.locator(".note").allTextContents(), [
    "BEGIN",
    "DELETE 0",
    "COMMIT",
    "The following was rolled back because of the error:",
    "UPDATE 1000",
  ]);
});

test("a table shows an invalid index, and counts only rows that were committed", async () => {
  sql(
    0,
    "CREATE TABLE twins (a int) WITH (autovacuum_enabled = off); INSERT INTO twins SELECT 1 FROM generate_series(1, 1234)",
  );
  sql(0, "BEGIN; DELETE FROM twins; INSERT INTO twins SELECT generate_series(1, 5000); ROLLBACK");
  assert.throws(() => sql(0, "CREATE UNIQUE INDEX CONCURRENTLY ON twins (a)"), /could not create unique index/);

  await openTable("public.twins", "Indexes");
  await rowWith("twins_a_idx").getByText("invalid", { exact: true }).waitFor();
  await rowWith("invalid index").getByRole("cell").nth(2).getByText("1,234").waitFor();
  await press("DDL");
  await see("-- INVALID: CREATE UNIQUE INDEX twins_a_idx");
  sql(0, "DROP TABLE twins");
});

test("a statement of another node has its plan", async () => {
  const body = { sql: "SELECT balance FROM accounts WHERE id = $1", params: ["7"], typed: true };
  assert.equal((await post("query", { origin: `http://${address(2)}` }, body, 2)).body.error, null);
  await open("Statements");
  await page.getByRole("button", { name: "SELECT balance FROM accounts WHERE id = $1" }).click();
  await see("Index Cond: (id = $1)");
  const row = page.getByRole("row", { name: "SELECT balance FROM accounts WHERE id = $1" }).first();
  await row.getByRole("cell", { name: /^[\d.]+ %$/ }).waitFor();
});

test("names, statements and values stay text", async () => {
  await type(`TABLE "${EVIL}"`);
  await page.getByRole("cell", { name: EVIL, exact: true }).waitFor();
  for (const title of ["Data", "Ranges", "Statements"]) {
    await open(title);
    await page.getByRole("heading", { name: title, level: 1 }).waitFor();
    await see(EVIL);
    await assertNoMarkup();
  }
});

test("a node shows its version and free space", async () => {
  await open("Overview");
  await rowWith(/node 2.*\d+\.\d+\.\d+.*B[\d.,]+ [MGT]B$/).waitFor();
  await see("Errors a second");
  await shoot("overview");
  await page.getByRole("button", { name: "node 2" }).click();
  await see(execFileSync(process.env.SHARDDB, ["--version"], { encoding: "utf8" }).match(/\d.*?\)/)[0]);
  await see("Load of node 2");
  await see(/background loop/i);
  await shoot("node");
});

test("regions are shown with their round trips, and what the ranges survive", async () => {
  await open("Regions");
  await rowWith(/^west1 of 1 up/).waitFor();
  await rowWith(/^pg_default.*a region\d+$/).waitFor();
  await rowWith(/^node \dsouth.*\d.*s/).waitFor();
  await shoot("regions");

  sql(0, "CREATE TABLESPACE far LOCATION '' WITH (regions = 'east,west,south')");
  await rowWith(/^fareast, west, south/).waitFor();
  sql(0, "DROP TABLESPACE far");
});

test("the range under load is the hottest", async () => {
  const load = session(1, "UPDATE accounts SET balance = 100 WHERE id = 700 \\watch 0.01");
  await open("Ranges");
  await card("Hottest ranges").getByRole("row").nth(1).getByText("/accounts/1/500").waitFor();
  await shoot("ranges");
  load.kill();
});

test("the spans of many tables come in pages", async () => {
  const names = [..."abcdefghijkl"].map((letter) => `paged_${letter}`);
  for (const name of names) sql(1, `CREATE TABLE ${name} (id int PRIMARY KEY)`);
  sql(1, names.map((name) => `SELECT sharddb.split_table('${name}', 1)`).join(";"));

  await open("Ranges");
  await page.getByLabel("Find a table").fill("paged_");
  await see("postgres.paged_j");
  assert.equal(await page.locator(".strip").count(), 10);
  await page.getByRole("button", { name: "Next" }).click();
  await see("postgres.paged_l");
  assert.equal(await page.locator(".strip").count(), 2);
  sql(1, `DROP TABLE ${names.join()}`);
});

test("tables that share a span have their own sizes", async () => {
  sql(1, "CREATE TABLE shared_first (id int PRIMARY KEY); SELECT sharddb.split_table('shared_first', 1)");
  sql(1, "CREATE TABLE shared_second AS SELECT md5(g::text) FROM generate_series(1, 20000) g");

  await open("Ranges");
  await page.getByLabel("Find a table").fill("shared_");
  await card("postgres.shared_second")
    .getByText(/^ ?1 range · [\d.,]+ [kM]B/)
    .waitFor();
  await card("postgres.shared_first")
    .getByText(/ranges? · \d\d? kB/)
    .waitFor();
  sql(1, "DROP TABLE shared_first, shared_second");
});

test("statements have percentiles, failures and retries", async () => {
  for (const at of [1, 2]) assert.throws(() => sql(at, "INSERT INTO accounts VALUES (1, 1)"), /duplicate key/);
  for (const seconds of ["0.0", "0.0", "0.3"]) sql(1, `SELECT pg_sleep(${seconds}) AS nap`);
  const recent = "FROM sharddb.statement_windows WHERE minutes = 15 AND query LIKE";
  assert.equal(sql(0, `SELECT calls, median_ms <= p99_ms, p99_ms > 270 ${recent} '%AS nap'`), "3|t|t");
  assert.equal(sql(0, "SELECT count(*) FROM sharddb.statements WHERE calls = 0"), "0");

  // The second one finds its row changed, and begins again.
  const holder = session(1, "BEGIN; UPDATE accounts SET balance = 99 WHERE id = 2 RETURNING id;");
  await eventually("the lock", () => holder.said);
  session(
    2,
    "SET default_transaction_isolation = 'repeatable read'; UPDATE accounts again SET balance = balance + 1 WHERE id < 3 AND id > 1;",
  ).stdin.end();
  await eventually("the wait", () => sql(0, "SELECT pid FROM sharddb.waits WHERE blocked_by <> '{}'"));
  holder.stdin.end("COMMIT;");
  await eventually("the retry", () => sql(0, `SELECT calls, retries > 0 ${recent} 'UPDATE accounts again%'`) === "1|t");

  await open("Statements");
  await press("15 min");
  await press("Failures");
  await page.getByRole("button", { name: "INSERT INTO accounts VALUES ($1, $2)" }).click();
  await see("2 × 23505");
  await see("Insert on accounts");
  await shoot("statements");
});

test("a table shows its columns, rows, grants and policies, whatever their names", async () => {
  const name = `'"; DROP TABLE accounts; --\\<img src=x>`;
  const quoted = `"${name.replaceAll('"', '""')}"`;
  sql(
    0,
    `CREATE TABLE ${quoted} (id int PRIMARY KEY, ${quoted} text DEFAULT '${EVIL}'); INSERT INTO ${quoted} SELECT generate_series(1, 5);
    GRANT SELECT (${quoted}) ON ${quoted} TO clerk; CREATE POLICY ${quoted} ON ${quoted} TO clerk USING (id < 3)`,
  );
  await openTable(`public.${name}`, "Columns");
  assert.equal(await rowWith(`public.${name}`).getByRole("cell").nth(2).textContent(), "5");

  const expected = {
    Columns: `'${EVIL}'::text`,
    Rows: "Rows 1 to 5",
    Indexes: "CREATE UNIQUE INDEX",
    DDL: `CREATE TABLE public.${quoted}`,
    Grants: `column ${name}`,
    Policies: "row security is off",
  };
  for (const [tab, text] of Object.entries(expected)) {
    await press(tab);
    await see(text);
    await assertNoMarkup();
    await shoot(`data-${tab}`);
  }

  await openTable("public.accounts", "Rows");
  await press("Next");
  await see("Rows 101 to 200");
  assert.equal(await page.locator(".grid td").first().textContent(), "101");
});

test("a table shows a large change, and its statement undoes it", async () => {
  const table = `"paid ""<img src=x>"`;
  sql(0, `CREATE TABLE ${table} (id int PRIMARY KEY, note text)`);
  sql(0, `INSERT INTO ${table} SELECT i, 'paid' FROM generate_series(1, 150) i`);
  sql(0, `UPDATE ${table} SET note = '${EVIL}'`);
  const id = sql(0, `SELECT max(commit_id) FROM sharddb.commits(of_table => '${table}')`);

  await openTable(`public.paid "<img src=x>`, "Changes");
  await page.getByRole("button", { name: id }).click();
  await see("20 of 150 rows (id, note)");
  await see("(1,paid)");
  await see(EVIL);
  await assertNoMarkup();
  await shoot("data-Changes");
  sql(0, await page.locator("pre").textContent());
  assert.equal(sql(0, `SELECT count(*) FROM ${table} WHERE note = 'paid'`), "150");
  sql(0, `DROP TABLE ${table}`);
});

test("the DDL that is shown makes the same tables", async () => {
  sql(
    0,
    `CREATE SCHEMA shop;
    CREATE TABLE shop.orders (id bigint GENERATED ALWAYS AS IDENTITY (START 7) PRIMARY KEY, line serial, "Note" text COLLATE "C" UNIQUE,
      price numeric(9, 2) NOT NULL DEFAULT 0 CHECK (price >= 0), twice numeric GENERATED ALWAYS AS (2 * price) STORED,
      follows bigint REFERENCES shop.orders ON DELETE CASCADE) WITH (fillfactor = 70);
    CREATE INDEX ON shop.orders (lower("Note")) WHERE price > 1; COMMENT ON COLUMN shop.orders."Note" IS 'the buyer''s';
    CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
    CREATE TRIGGER pass BEFORE UPDATE ON shop.orders FOR EACH ROW EXECUTE FUNCTION pass();
    CREATE POLICY cheap ON shop.orders AS RESTRICTIVE FOR UPDATE TO clerk USING (price < 9) WITH CHECK (price < 10);
    ALTER TABLE shop.orders ENABLE ROW LEVEL SECURITY, DISABLE TRIGGER pass, OWNER TO clerk;
    CREATE TABLE shop.log (day int PRIMARY KEY CHECK (day > 0)) PARTITION BY RANGE (day);
    CREATE TABLE shop.early PARTITION OF shop.log FOR VALUES FROM (1) TO (9);
    CREATE MATERIALIZED VIEW shop.total AS SELECT sum(price) FROM shop.orders`,
  );
  const dump = () =>
    execFileSync("pg_dump", ["-s", "-n", "shop", psqlArguments(0).at(-1)], { encoding: "utf8" }).replace(/^\\.*/gm, "");

  const [before, shown] = [dump(), []];
  for (const table of ["orders", "log", "early", "total"]) {
    await openTable(`shop.${table}`, "DDL");
    shown.push(await page.locator("pre").textContent());
  }
  for (const text of ["DROP SCHEMA shop CASCADE; CREATE SCHEMA shop", ...shown]) sql(0, text);
  assert.equal(dump(), before);
});

test("an export keeps text as text, and says if it is incomplete", async () => {
  await type(
    `SELECT '=1+1' AS "@a", '007' AS b, -1.5 AS c, 12345678901234567 AS d, NULL AS e, E'"<é>;-2\\x01_x0041_' AS f`,
  );
  await page.getByRole("cell", { name: "007", exact: true }).waitFor();
  await shoot("sql");
  assert.equal(
    (await exported("CSV")).bytes.toString(),
    `\ufeff"'@a","b","c","d","e","f"\r\n"'=1+1","007",-1.5,12345678901234567,,"""<é>;'-2\x01_x0041_"\r\n`,
  );

  const sheet = strFromU8(unzipSync((await exported("XLSX")).bytes)["xl/worksheets/sheet1.xml"]);
  const cells = await page.evaluate((xml) => {
    const all = new DOMParser().parseFromString(xml, "text/xml").querySelectorAll("row:last-child c");
    return [...all].map((cell) =>
      cell.getAttribute("t") === "inlineStr" ? cell.textContent : JSON.parse(cell.textContent || "null"),
    );
  }, sheet);
  assert.deepEqual(cells, ["=1+1", "007", -1.5, "12345678901234567", null, '"<é>;-2_x0001__x005F_x0041_']);

  await type("SELECT generate_series(1, 1500)");
  await see("an export has 1,000");
  assert.equal((await exported("CSV")).name, "result-first-1000-of-1500.csv");
  await page.getByLabel("Most rows").selectOption("100,000 rows");
  await press("Run");
  await see("an export has 1,500");
  assert.match((await exported("CSV")).bytes.toString(), /\n1500\r\n$/);
});

test("the editor recalls and saves queries, but no passwords", async () => {
  await type("SELECT 'kept'");
  await press("Save", rowWith("SELECT 'kept'"));
  await type("ALTER ROLE clerk PASSWORD 'secret'");
  await page.locator(".note").getByText("ALTER ROLE").waitFor();
  await page.reload();
  await press("Remove", rowWith("SELECT 'kept'"));
  assert.doesNotMatch(await card("Earlier queries").textContent(), /secret|kept/);

  await press("Saved");
  await press("SELECT 'kept'");
  assert.equal(await page.getByRole("textbox", { name: "SQL" }).textContent(), "SELECT 'kept'");
});

test("DDL of all nodes is listed with its outcome, and without passwords", async () => {
  sql(1, "CREATE ROLE auditor PASSWORD 'hush'");
  sql(1, "BEGIN; DROP ROLE auditor; ROLLBACK");
  assert.throws(() => sql(2, "DROP TABLE absent"), /does not exist/);
  assert.equal(sql(0, "SET ROLE auditor; SELECT count(*) FROM sharddb.ddl_log"), "0");

  await open("Events");
  await press("DDL");
  await rowWith("CREATE ROLE auditor PASSWORD $1").getByText("committed").waitFor();
  await rowWith("DROP ROLE auditor").getByText("ran in a transaction").waitFor();
  await rowWith("DROP TABLE absent").getByText("failed: 42P01").waitFor();
  await assertNoMarkup();
  await shoot("ddl");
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
  await page.getByLabel("Find a session").fill("idle in transaction");
  await eventually(
    "one session",
    async () =>
      (await card(/\d sessions/)
        .locator("tbody")
        .count()) === 1,
  );
  await row.getByRole("button", { name: "Cancel" }).click();
  await eventually("the error", () => waiter.said.includes("canceling statement due to user request"));
  await see("No session waits for a lock");
  holder.stdin.end();
});

test("a backup shows what it can restore, and a schedule when it is due", async () => {
  sql(1, `SELECT sharddb.backup('file://${dir}/backup', continuous => true)`);
  await open("Jobs");
  await see("Can restore each moment from");
  const time = page.locator("time").first();
  const [shown, exact] = await time.evaluate((own) => [own.textContent, own.dateTime]);
  assert.match(shown, /[+-]\d\d:\d\d$/);
  assert.equal(sql(1, `SELECT '${shown}' = timestamptz '${exact}'`), "t");
  await see(/s behind$/);
  await page.getByRole("button", { name: "Pause" }).click();
  await see("paused");
  sql(1, `SELECT sharddb.schedule_backup('file://${dir}/daily')`);
  await see(/^due /);
  await shoot("jobs");
});

test("a failed cron run is shown with its error", async () => {
  await open("Cron");
  await see("CREATE EXTENSION pg_cron");
  sql(1, "CREATE EXTENSION pg_cron; SELECT cron.schedule('divide', '1 second', 'SELECT 1 / 0')");
  await open("Overview");
  await see("The last run of 1 cron job has failed");
  await open("Show the errors");
  await card("The latest failed runs").getByText("division by zero").first().waitFor();
  await card("Jobs of pg_cron").getByText("1 divide").waitFor();
  await shoot("cron");

  await open("Jobs");
  const job = page.getByRole("row").filter({ has: page.getByRole("cell", { name: "cron", exact: true }) });
  await job.getByRole("button", { name: "Pause" }).waitFor();
  assert.equal(await job.getByRole("button", { name: "Cancel" }).count(), 0);
  sql(1, "DROP EXTENSION pg_cron");
});

test("a standby shows its role and lag", async (t) => {
  const [at, own] = [nodes.length, await browser.newPage()];
  t.after(() => own.close());
  own.setDefaultTimeout(PATIENCE);
  nodes.push({ ports: { sql: await freePort(), rpc: await freePort(), http: await freePort() } });
  start(at, [nodes[at]]);
  t.after(() => nodes.pop().process.kill("SIGKILL"));
  await eventually("a second cluster", () => sql(at, "SELECT 1"));

  sql(1, `SELECT sharddb.backup('file://${dir}/standby')`);
  sql(at, `SELECT sharddb.follow_backup('file://${dir}/standby')`);
  await own.goto(`http://${address(at)}/`);
  await own.getByText(/read-only standby, .* behind its primary/).waitFor();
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

test("a killed node is shown with its history, and so is its repair", async () => {
  await open("Overview");
  const id = idOf(2);
  const first = `SELECT min(time) FROM sharddb.samples WHERE node_id = ${id} AND seconds < 60`;
  const began = sql(2, first);
  assert.ok(began);
  nodes[2].process.kill("SIGKILL");
  await see(`Node ${id} is down. No node can be lost now`);
  await page.getByRole("cell", { name: "no", exact: true }).nth(1).waitFor();
  await shoot("down");
  await open("Regions");
  await see("All nodes are down in south. No further region can be lost");
  await open("Overview");
  start(3);
  await see(`Node ${id} is down. Any one node can be lost now`);
  await page.reload();
  await card("Memory").getByText(`node ${id}`).waitFor();
  await eventually("the history on a node that never met it", () => sql(3, first) === began);

  await open("Events");
  await see(`node ${id} is dead`);
  await shoot("events");
  await page.getByLabel("Find an event").fill("range");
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
  assert.equal(await card("Earlier queries").locator("tbody").count(), 1);
  await press("Saved");
  await see("There is no such query");

  await openTable("public.accounts", "Rows");
  await see("permission denied for table accounts");
  sql(
    0,
    "GRANT SELECT (id) ON accounts TO clerk; ALTER TABLE accounts ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON accounts USING (id < 3)",
  );
  await press("Try again");
  await see("Rows 1 to 2");
  assert.deepEqual(await page.locator(".grid td").allTextContents(), ["1", "2"]);

  sql(0, "ALTER ROLE clerk PASSWORD 'another'");
  await open("Overview");
  await page.getByLabel("Password").waitFor();
});

test("without a majority, a new page shows whom the node reaches", async () => {
  [1, 3].forEach((at) => nodes[at].process.kill("SIGKILL"));
  await eventually("the outage", async () => (await fetch(`http://${address(0)}/ready`)).status === 503);
  await page.evaluate(() => window.sessionStorage.clear());
  await page.reload();
  await open("Overview");
  await see(/It reaches 1 of the \d voters of meta/);
  await see(`127.0.0.1:${nodes[1].ports.rpc}: connection refused`);
  for (const id of [1, 2, 3]) await card("Memory").getByText(`node ${id}`).waitFor();
  await shoot("outage");
  await open("Regions");
  await see(/It reaches 1 of the \d voters of meta/);
});

test("the page has had no error, and has asked no other host", () => assert.deepEqual(problems, []));
