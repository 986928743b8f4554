//! Random transactions are undone on three nodes, beside another writer and kills. PostgreSQL runs only those that stay.
//!
//! `testdata/undo` has the schema and the statements.

use crate::common::{Cluster, PATIENCE, connect, connect_to, rows, value};
use crate::compare::paragraphs;
use crate::manual::read;
use crate::past::{KEEP, run};
use crate::postgres::Postgres;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio_postgres::{Client, SimpleQueryMessage};

/// The fewest rounds, and the fewest undone transactions: some violate a constraint, and never commit.
const ROUNDS: usize = 7;

/// A node is killed in one of so many rounds.
const KILL_STRIDE: usize = 4;

/// The ids of the other writer begin here.
const OTHER_IDS: u32 = 100_000;

const TABLES: [&str; 7] = ["customers", "orders", "items", "visits", "labels", "drafts", "journal"];

/// Runs each transaction exactly once, on whichever node answers.
struct Writer {
    ports: Vec<u16>,
    client: Option<Client>,
    chance: ChaCha8Rng,
    /// The last number that was given out.
    number: u32,
}

impl Writer {
    fn new(cluster: &Cluster, seed: u64, number: u32) -> Writer {
        let ports = cluster.nodes.iter().map(|node| node.sql).collect();
        Writer { ports, client: None, chance: ChaCha8Rng::seed_from_u64(seed), number }
    }

    fn statement(&mut self, choices: &[String]) -> String {
        self.number += 1;
        choices[self.chance.random_range(0..choices.len())]
            .replace("$A", &self.chance.random_range(1..=60).to_string())
            .replace("$M", &self.chance.random_range(2..=5).to_string())
            .replace("$N", &self.number.to_string())
    }

    /// Repeats a text after faults. Answers its first value, or the constraint that it violates.
    async fn attempt(&mut self, sql: &str) -> Result<Option<String>, String> {
        let start = Instant::now();
        loop {
            let port = self.ports[self.chance.random_range(0..self.ports.len())];
            let client = match self.client.take() {
                Some(client) => Ok(client),
                None => connect(port).await,
            };
            let error = match client {
                Ok(client) => match client.simple_query(sql).await {
                    Ok(messages) => {
                        self.client = Some(client);
                        return Ok(messages.iter().find_map(|message| match message {
                            SimpleQueryMessage::Row(row) => row.get(0).map(str::to_owned),
                            _ => None,
                        }));
                    }
                    Err(error) => error,
                },
                Err(error) => error,
            };

            let code = error.code().map_or("57", |code| code.code());
            if code.starts_with("23") {
                return Err(error
                    .as_db_error()
                    .and_then(|own| own.constraint())
                    .unwrap_or("")
                    .into());
            }
            assert!(code.starts_with("40") || code.starts_with("57"), "{sql}: {error:?}");
            assert!(start.elapsed() < PATIENCE, "{sql}: {error:?}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// The number by which its commit is found, or the constraint that it violates.
    async fn commit(&mut self, statements: &str) -> Result<u32, String> {
        self.number += 1;
        let number = self.number;
        let sql = format!("BEGIN; INSERT INTO done VALUES ({number}); {statements}; COMMIT");
        match self.attempt(&sql).await {
            Err(constraint) if constraint != "done_pkey" => Err(constraint),
            _ => Ok(number),
        }
    }

    async fn undo(&mut self, number: u32) -> u32 {
        let find = format!(
            "SELECT min(commit_id) FROM sharddb.changes(NULL::done) WHERE (new_row).id = {number}"
        );
        let id = self.attempt(&find).await.expect("only reads").expect("the commit is found");
        let spill = ["64kB", "16MB"][self.chance.random_range(0..2)];
        let undo = format!(
            "SET LOCAL sharddb.transaction_spill_bytes = '{spill}'; SELECT sharddb.undo({id})"
        );
        self.commit(&undo).await.expect("the rows of then violate no constraint")
    }

    /// Commits some transactions, and undoes them from the last to the first. Answers how many.
    async fn make_mistakes(&mut self, undone: &[String], truncations: &[String]) -> usize {
        let mut numbers = Vec::new();
        for _ in 0..self.chance.random_range(1..=3) {
            let count = self.chance.random_range(1..=4);
            let mut statements: Vec<String> = (0..count).map(|_| self.statement(undone)).collect();
            if numbers.is_empty() && self.chance.random_bool(0.4) {
                statements.insert(self.chance.random_range(0..=1), self.statement(truncations));
            }
            println!("{statements:#?}");
            numbers.extend(self.commit(&statements.join("; ")).await);
        }

        for number in numbers.iter().rev() {
            let undo = self.undo(*number).await;
            if self.chance.random_bool(0.25) {
                let redo = self.undo(undo).await;
                self.undo(redo).await;
            }
        }
        numbers.len()
    }
}

async fn assert_same(sharddb: &Client, postgres: &Client) {
    for table in TABLES {
        let sql = format!("SELECT left(t::text, 60) || md5(t::text) FROM {table} t");
        let (mut found, mut expected) = (rows(sharddb, &sql).await, rows(postgres, &sql).await);
        found.sort();
        expected.sort();
        let difference = found.iter().zip(&expected).find(|(found, expected)| found != expected);
        assert_eq!((difference, found.len()), (None, expected.len()), "{table}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn undone_transactions_leave_no_trace() {
    for seed in testkit::seeds(1..2) {
        println!("SEED={seed}");
        run_seed(seed).await;
    }
}

async fn run_seed(seed: u64) {
    let server = Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)");
    let postgres = connect_to(&server.url()).await.expect("connects");
    let mut cluster = Cluster::start(3).await;
    let (client, schema) = (cluster.client(0).await, read("testdata/undo/schema.sql"));
    run(&postgres, &schema).await;
    for sql in [
        KEEP,
        &schema,
        "SELECT sharddb.split_table(t, 30) FROM unnest('{customers,east}'::regclass[]) t",
    ] {
        run(&client, sql).await;
    }

    let lists: [Vec<String>; 4] = paragraphs("undo/statements.sql").try_into().expect("four lists");
    let [undone, truncations, kept, of_other] = &lists;
    let mut writer = Writer::new(&cluster, seed, 10_000);
    let (mut other, mut count) = (Writer::new(&cluster, !seed, OTHER_IDS + 100), 0);
    let mut round = 0;
    while round < ROUNDS || count < ROUNDS {
        let victim = (round % KILL_STRIDE == 1).then(|| writer.chance.random_range(0..3));
        let (delay, is_over) = (writer.chance.random_range(0..400), AtomicBool::new(false));
        let mistakes = async {
            count += writer.make_mistakes(undone, truncations).await;
            is_over.store(true, Ordering::Relaxed);
        };
        let beside = async {
            while !is_over.load(Ordering::Relaxed) {
                let sql = other.statement(of_other);
                other.commit(&sql).await.expect(&sql);
                run(&postgres, &sql).await;
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        };
        let kill = async {
            tokio::time::sleep(Duration::from_millis(delay)).await;
            victim.into_iter().for_each(|node| cluster.kill(node));
        };
        tokio::join!(mistakes, beside, kill);

        // What stays is written to restored rows, and through their indexes.
        let sql = writer.statement(kept);
        writer.commit(&sql).await.expect(&sql);
        run(&postgres, &sql).await;
        victim.into_iter().for_each(|node| cluster.restart(node));
        assert_same(&cluster.client(victim.unwrap_or(round % 3)).await, &postgres).await;
        round += 1;
    }

    let client = cluster.client(0).await;
    assert_eq!(
        value(&client, "SELECT string_agg(c::text, E'\\n') FROM sharddb.check() c").await,
        "NULL"
    );
}
