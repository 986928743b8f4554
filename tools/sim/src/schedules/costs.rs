//! Counts what transactions cost, for the golden scripts in `testdata/costs`.
//!
//! | command | does |
//! |---|---|
//! | `sql TEXT` | runs it, and shows its rows |
//! | `split` | gives each table and index a range of its own |
//! | `step TEXT` | adds a statement to the transaction; `:i` is the number of the run |
//! | `steps N TEXT` | the same N times; `:n` counts them |
//! | `hot_row NODE…` | queues writers of one row that also write a range on each of these nodes; shows the cost of one, rounded down |
//! | `count` | runs the transaction several times, and shows the least of each count |
//!
//! The session's node has no replicas, so every request is a round trip. Round trips and draws are the session's own, and
//! entries those of the tables' ranges, cleanup included. Syncs are those that the client waits for, one after the other. The
//! minimum leaves out what happens only now and then, such as the next block of a sequence.

use super::script::{PROXY, Script};
use crate::scenario::Scenario;
use crate::workload::statements::connection::Connection;
use base::{Key, NodeId};
use catalog::layout::{index_span, row_span};
use std::pin::pin;
use std::time::Duration;
use txn::Costs;

const RUNS: u32 = 4;

/// Far more than all round trips of a transaction, so its duration tells the number of syncs.
const SYNC_TIME: Duration = Duration::from_millis(200);

/// A calm cluster that runs such a script.
pub struct CostScript {
    script: Script,
    client: Option<Client>,
}

impl CostScript {
    /// The seed only varies delays.
    pub fn start(seed: u64) -> CostScript {
        let script = Script::start(seed, Scenario::Schema);
        let own = script.clone();
        let client = script.block_on(async move {
            let connection = own.connect(PROXY).await;
            Client { script: own, connection, steps: Vec::new(), first_key: Key::default() }
        });
        CostScript { script, client: Some(client) }
    }

    /// Runs one command, and returns its output.
    pub fn run(&mut self, words: &[&str]) -> String {
        let (command, text) = (words[0].to_owned(), words[1..].join(" "));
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
            "split" => self.split().await,
            "count" => return self.count().await,

            "hot_row" => {
                let leaders: Vec<u64> =
                    text.split(' ').map(|node| node.parse().expect("a node")).collect();
                return super::announcements::hot_row_costs(&self.script, &leaders).await;
            }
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

    async fn count(&mut self) -> String {
        let (text, world) =
            (std::mem::take(&mut self.steps).join("; "), self.script.cluster.executor.clone());
        let mut least = [u64::MAX; 4];
        for run in 1..=RUNS {
            let text = text.replace(":i", &run.to_string());
            let (entries, begun, mut costs) = (self.entries(), world.now(), Costs::default());
            self.script.cluster.network.set_sync_time(SYNC_TIME);
            costs.measure(pin!(self.connection.run(&text))).await.expect(&text);
            let syncs = (world.now() - begun) / SYNC_TIME.as_nanos() as u64;

            // Time for the cleanup.
            self.script.cluster.network.set_sync_time(Duration::ZERO);
            self.script.sleep(800).await;
            let counts = [costs.round_trips, costs.draws, self.entries() - entries, syncs];
            least = std::array::from_fn(|at| least[at].min(counts[at]));
        }

        let [trips, draws, entries, syncs] = least;
        format!("round trips {trips}, draws {draws}, entries {entries}, syncs {syncs}")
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
