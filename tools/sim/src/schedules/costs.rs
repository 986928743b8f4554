//! Counts what transactions cost, for the golden scripts in `testdata/costs`.
//!
//! | command | does |
//! |---|---|
//! | `sql TEXT` | runs it, and shows its rows |
//! | `split` | gives each table and index a range of its own |
//! | `placement [NODES]` | begins anew, with a cluster that places its data by itself, in ranges of 30 kB; so many nodes hold replicas, by default three |
//! | `place SECONDS` | lets it do so for this long, beside 20 transactions a second if there are steps, and then stops it |
//! | `crossing` | runs the transaction 24 times, keeps its steps, and shows how many commits have crossed ranges |
//! | `step TEXT` | adds a statement to the transaction; `:i` is the number of the run |
//! | `steps N TEXT` | the same N times; `:n` counts them |
//! | `forget` | drops the steps |
//! | `hot_row NODE…` | queues writers of one row that also write a range on each of these nodes; shows the cost of one, rounded down |
//! | `together` | gives all tables one range, led by another node than meta |
//! | `delegate HOW` | lets the next `count` delegate, with its steps as one `query`, a `pipeline` or `singly` |
//! | `count` | runs the transaction several times, and shows the least of each count |
//! | `totals` | the same with its steps sent one by one, for the work of all nodes: requests to ranges, entries, and keys that replicas write |
//! | `hold TEXT` | runs it in another transaction, which stays open |
//! | `beside TEXT` | sets the write that another node commits before each run of `follower` |
//! | `follower HOW…` | counts on a follower of the tables, with its steps sent one by one, `prepared`, `unprepared`, or `limited` to their first row |
//!
//! Except in `follower`, the session's node has no replicas, so every request is a round trip. Round trips and draws are the session's own, and
//! entries those of the tables' ranges, cleanup included. Syncs are those that the client waits for, one after the other. The
//! minimum leaves out what happens only now and then, such as the next block of a sequence.

use super::script::{PROXY, Script};
use crate::scenario::Scenario;
use crate::theme::Theme;
use crate::workload::statements::connection::Connection;
use base::{Key, NodeId};
use catalog::layout::{index_span, row_span};
use std::pin::pin;
use std::time::Duration;
use txn::Costs;

const RUNS: u32 = 4;

/// Runs of `follower`. The first ones obtain read leases, and do not count.
const FOLLOWER_RUNS: u32 = 24;

/// Runs of `totals`, so that some fall between the rounds of the background work.
const TOTALS_RUNS: u32 = 24;

/// How often Raft writes its state depends on the delays, so keys are counted in steps of this many.
const KEYS_STEP: u64 = 20;

/// Far more than all round trips of a transaction, so its duration tells the number of syncs.
const SYNC_TIME: Duration = Duration::from_millis(200);

/// A calm cluster that runs such a script.
pub struct CostScript {
    seed: u64,
    script: Script,
    client: Option<Client>,
}

impl CostScript {
    /// The seed only varies delays.
    pub fn start(seed: u64) -> CostScript {
        CostScript::start_with(seed, PROXY, Theme::Plain)
    }

    fn start_with(seed: u64, nodes: u64, theme: Theme) -> CostScript {
        let script = Script::start_nodes(seed, nodes, Scenario::Schema, theme);
        let own = script.clone();
        let client = script.block_on(async move {
            let mut connection = own.connect(PROXY).await;
            connection.run("SET sharddb.delegation = off").await.expect("a setting");
            Client {
                script: own,
                connection,
                steps: Vec::new(),
                runs: 100,
                sending: None,
                writer: String::new(),
                holder: None,
                first_key: Key::default(),
            }
        });
        CostScript { seed, script, client: Some(client) }
    }

    /// Runs one command, and returns its output.
    pub fn run(&mut self, words: &[&str]) -> String {
        let (command, text) = (words[0].to_owned(), words[1..].join(" "));
        if command == "placement" {
            let holders: u64 = words.get(1).map_or(3, |nodes| nodes.parse().expect("a number"));
            *self = CostScript::start_with(self.seed, holders + 1, Theme::Colocation);
        }

        let mut client = self.client.take().expect("no command has failed");
        let (output, client) = self.script.block_on(async move {
            let output = client.run(&command, text).await;
            (output, client)
        });
        self.client = Some(client);
        output
    }
}

impl Drop for CostScript {
    fn drop(&mut self) {
        self.client = None;
        self.script.cluster.end();
    }
}

struct Client {
    script: Script,
    connection: Connection,
    steps: Vec<String>,
    /// How they are sent if they may be delegated.
    sending: Option<String>,
    /// See `beside`.
    writer: String,
    /// See `hold`.
    holder: Option<Connection>,
    /// Numbers the runs of `place` and `crossing`, above those of `count`.
    runs: u32,
    /// The tables begin here.
    first_key: Key,
}

impl Client {
    async fn run(&mut self, command: &str, text: String) -> String {
        match command {
            "sql" => {
                let rows = self.connection.rows(&text).await.expect(&text);
                return rows.iter().map(|row| format!("{row:?}")).collect::<Vec<_>>().join("\n");
            }
            "placement" => {
                self.set("range.max_bytes", "30000").await;
                self.set("placement.window_ms", "2000").await;
                self.first_key = base::colocation::system_span().end;
            }
            "place" => self.place(text.parse().expect("seconds")).await,
            "crossing" => return self.crossing().await,

            "split" => self.split().await,
            "together" => self.together().await,
            "delegate" => self.sending = Some(text),
            "count" => return self.count().await,
            "totals" => return self.totals().await,
            "hold" => {
                let holder = self.holder.insert(self.script.connect(PROXY).await);
                holder.run(&format!("BEGIN; {text}")).await.expect(&text);
            }
            "beside" => self.writer = text,
            "follower" => return self.count_on_follower(&text).await,

            "hot_row" => {
                let leaders: Vec<u64> =
                    text.split(' ').map(|node| node.parse().expect("a node")).collect();
                return super::announcements::hot_row_costs(&self.script, &leaders).await;
            }
            "forget" => self.steps.clear(),
            "step" => self.steps.push(text),
            "steps" => {
                let (times, text) = text.split_once(' ').expect("a number and a statement");
                let times: u32 = times.parse().expect("a number");
                self.steps.extend((1..=times).map(|n| text.replace(":n", &n.to_string())));
            }
            _ => panic!("no such command: {command}"),
        }
        String::new()
    }

    async fn set(&mut self, name: &str, value: &str) {
        self.connection
            .run(&format!("SELECT sharddb.set_setting('{name}', '{value}')"))
            .await
            .expect(name);
    }

    async fn run_steps(&mut self) {
        self.runs += 1;
        let text = self.steps.join("; ").replace(":i", &self.runs.to_string());
        self.connection.run(&text).await.expect(&text);
    }

    async fn place(&mut self, seconds: u64) {
        self.set("placement.mode", "balance").await;
        let script = self.script.clone();
        let end = script.cluster.executor.now() + seconds * 1_000_000_000;
        while script.cluster.executor.now() < end {
            futures::future::join(self.run_steps(), script.sleep(50)).await;
        }
        self.set("placement.mode", "repair").await;
        script.sleep(1_000).await;
    }

    async fn crossing(&mut self) -> String {
        let mut costs = Costs::default();
        for _ in 0..24 {
            costs.measure(pin!(self.run_steps())).await;
        }
        format!("commits {}, across ranges {}", costs.commits, costs.distributed_commits)
    }

    async fn split(&mut self) {
        let query = "SELECT oid::int8 FROM pg_class WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace";
        let oids = self.connection.rows(query).await.expect("the tables");
        let life = self.script.cluster.life(NodeId(PROXY)).expect("a running node");
        let catalog = life.sql().expect("an engine").catalog().current();
        let mut keys = Vec::new();
        for oid in oids {
            let table = catalog.table(oid[0] as u32).expect("a table");
            keys.push(row_span(table).start);
            keys.extend(table.indexes.iter().map(|index| index_span(table, index).start));
        }

        keys.sort();
        keys.dedup();
        for key in &keys {
            self.script.client(PROXY).split(key).await.expect("a split");
        }
        self.first_key = keys.swap_remove(0);
        self.script.sleep(2_000).await;
    }

    async fn together(&mut self) {
        let client = self.script.client(PROXY);
        self.first_key = base::layout::table_span(base::layout::FIRST_USER_OID).start;
        let range =
            client.split(&self.first_key).await.expect("a split").expect("a new range").right.range;
        self.script.sleep(2_000).await;

        let nodes = client.nodes().await.expect("the nodes");
        let leader = nodes.iter().find(|node| !node.leads_meta).expect("a node").descriptor.node;
        let transfer = format!("SELECT sharddb.transfer_leader({}, {})", range.0, leader.0);
        self.connection.run(&transfer).await.expect("a transfer");
        self.script.sleep(1_000).await;
    }

    async fn send(
        &mut self,
        steps: &[String],
        sending: Option<&str>,
        run: u32,
    ) -> types::SqlResult<()> {
        let number = if sending == Some("pipeline") { "$1".to_owned() } else { run.to_string() };
        let steps: Vec<String> = steps.iter().map(|step| step.replace(":i", &number)).collect();
        let texts: Vec<&str> = steps.iter().map(String::as_str).collect();
        match sending {
            None | Some("query") => self.connection.run(&steps.join("; ")).await,
            Some("pipeline") => self.connection.pipeline(&texts, &[run.into()]).await.map(drop),
            Some("singly") => self.connection.run_all(&steps).await,
            Some(other) => panic!("no such way: {other}"),
        }
    }

    async fn count(&mut self) -> String {
        let (steps, world) =
            (std::mem::take(&mut self.steps), self.script.cluster.executor.clone());
        let sending = self.sending.take();
        if sending.is_some() {
            self.connection.run("SET sharddb.delegation = on").await.expect("a setting");
            for run in 1..=super::delegation::WARM_UP as u32 {
                self.send(&steps, sending.as_deref(), RUNS + run).await.expect("a run");
            }
        }

        let mut least = [u64::MAX; 4];
        for run in 1..=RUNS {
            let (entries, begun, mut costs) = (self.entries(), world.now(), Costs::default());
            self.script.cluster.network.set_sync_time(SYNC_TIME);
            costs.measure(pin!(self.send(&steps, sending.as_deref(), run))).await.expect(&steps[0]);
            let syncs = (world.now() - begun) / SYNC_TIME.as_nanos() as u64;

            // Time for the cleanup.
            self.script.cluster.network.set_sync_time(Duration::ZERO);
            self.script.sleep(800).await;
            let counts = [costs.round_trips, costs.draws, self.entries() - entries, syncs];
            least = std::array::from_fn(|at| least[at].min(counts[at]));
        }

        if sending.is_some() {
            self.connection.run("SET sharddb.delegation = off").await.expect("a setting");
        }
        let [trips, draws, entries, syncs] = least;
        format!("round trips {trips}, draws {draws}, entries {entries}, syncs {syncs}")
    }

    async fn totals(&mut self) -> String {
        let (steps, mut least) = (std::mem::take(&mut self.steps), [u64::MAX; 3]);
        for run in 1..=TOTALS_RUNS {
            let before = self.counters();
            self.send(&steps, Some("singly"), run).await.expect(&steps[0]);

            // Time for the cleanup.
            self.script.sleep(200).await;
            let after = self.counters();
            least = std::array::from_fn(|at| least[at].min(after[at] - before[at]));
        }
        let [requests, entries, keys] = least;
        let keys = keys / KEYS_STEP * KEYS_STEP;
        format!("requests {requests}, entries {entries}, keys {keys} to {}", keys + KEYS_STEP - 1)
    }

    /// See `totals`.
    fn counters(&self) -> [u64; 3] {
        let cluster = &self.script.cluster;
        let nodes = cluster.ids().into_iter().filter_map(|id| cluster.network.endpoint(id));
        let keys = nodes.map(|endpoint| endpoint.node.disk.keys_written()).sum();
        [cluster.network.range_requests(NodeId(PROXY)), self.entries(), keys]
    }

    /// Messages are those to ranges from the first lock on. A query is local if it sends no request.
    async fn count_on_follower(&mut self, protocols: &str) -> String {
        let (steps, node) = (std::mem::take(&mut self.steps), self.follower().await);
        let mut session = self.script.connect(node.0).await;
        let network = self.script.cluster.network.clone();
        let queries = steps.iter().filter(|step| is_query(step)).count() as u64;

        let mut lines = Vec::new();
        for protocol in protocols.split(' ') {
            let mut least = [u64::MAX; 4];
            for run in 0..FOLLOWER_RUNS {
                self.script.sleep(200).await;
                self.runs += 1;
                let write = self.writer.replace(":i", &self.runs.to_string());
                self.connection.run(&write).await.expect(&write);

                let (messages, entries) = (network.txn_messages(node), self.entries());
                let (trips, remote) = send_each(&mut session, &steps, protocol, self.runs).await;
                let counts = [
                    trips,
                    network.txn_messages(node) - messages,
                    self.entries() - entries,
                    remote,
                ];
                if run >= FOLLOWER_RUNS / 2 {
                    least = std::array::from_fn(|at| least[at].min(counts[at]));
                }
            }

            let [trips, messages, entries, remote] = least;
            let local = queries - remote;
            lines.push(format!("{protocol}: round trips {trips}, messages {messages}, entries {entries}, local queries {local} of {queries}"));
        }
        lines.join("\n")
    }

    /// A node with a replica that leads neither meta nor any range.
    async fn follower(&mut self) -> NodeId {
        let gather = "SELECT count(sharddb.transfer_leader(range_id, node_id))
            FROM (SELECT DISTINCT range_id, leader FROM sharddb.ranges) r, sharddb.nodes WHERE leads_meta AND leader <> node_id";
        self.connection.run(gather).await.expect("transfers");
        self.script.sleep(2_000).await;
        let nodes = self.script.client(PROXY).nodes().await.expect("the nodes");
        nodes.iter().find(|node| !node.leads_meta).expect("a node").descriptor.node
    }

    /// The commands that the tables' ranges have proposed so far.
    fn entries(&self) -> u64 {
        let cluster = &self.script.cluster;
        let nodes = cluster.ids().into_iter().filter_map(|id| cluster.network.endpoint(id));
        let ranges = nodes.flat_map(|endpoint| endpoint.node.store.ranges());
        ranges
            .filter(|range| *range.descriptor.start() >= self.first_key)
            .map(|range| range.writes)
            .sum()
    }
}

fn is_query(step: &str) -> bool {
    step.starts_with("SELECT")
}

/// Sends each statement after the answer to the last. Returns the round trips, and the queries that needed any.
async fn send_each(
    session: &mut Connection,
    steps: &[String],
    protocol: &str,
    run: u32,
) -> (u64, u64) {
    let (mut trips, mut remote) = (0, 0);
    for step in steps {
        let statement = async {
            match protocol {
                "prepared" | "limited" => {
                    let (text, max_rows) =
                        (step.replace(":i", "$1"), u64::from(protocol == "limited"));
                    session.limited_pipeline(&[&text], &[run.into()], max_rows).await.map(drop)
                }
                "unprepared" => session.run(&step.replace(":i", &run.to_string())).await,
                other => panic!("no such protocol: {other}"),
            }
        };

        let mut costs = Costs::default();
        costs.measure(pin!(statement)).await.expect(step);
        trips += costs.round_trips;
        remote += u64::from(is_query(step) && costs.round_trips > 0);
    }
    (trips, remote)
}
