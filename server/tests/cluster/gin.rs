//! Random writes and conditions on two tables with the same rows, of which one has GIN indexes: both
//! answer the same.

use crate::common::{Cluster, rows, value};
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use tokio_postgres::Client;

/// Rounds of a run that names no seeds.
const SEEDS: u64 = 3;
/// Steps of a round: a write or a condition each.
const STEPS: usize = 150;

const WORDS: [&str; 10] =
    ["alpha", "Beta", "gamma ray", "delta-v", "a", "be", "", "x_y", "100%", "alphabet"];

struct Chance(ChaCha8Rng);

impl Chance {
    fn below(&mut self, count: usize) -> usize {
        self.0.random_range(0..count)
    }

    fn word(&mut self) -> &'static str {
        WORDS.choose(&mut self.0).copied().unwrap_or_default()
    }

    /// Something, or NULL now and then.
    fn or_null(&mut self, value: String) -> String {
        if self.below(12) == 0 { "NULL".to_owned() } else { value }
    }

    fn array(&mut self) -> String {
        let count = self.below(4);
        let elements: Vec<String> = (0..count)
            .map(|_| {
                let word = format!("'{}'", self.word());
                self.or_null(word)
            })
            .collect();
        format!("ARRAY[{}]::text[]", elements.join(", "))
    }

    fn scalar(&mut self) -> String {
        match self.below(5) {
            0 => "null".to_owned(),
            1 => "true".to_owned(),
            2 | 3 => self.below(3).to_string(),
            _ => format!("\"{}\"", self.word()),
        }
    }

    fn json(&mut self, depth: usize) -> String {
        let count = self.below(3);
        match self.below(if depth == 0 { 1 } else { 3 }) {
            0 => self.scalar(),
            1 => {
                let values: Vec<String> = (0..count).map(|_| self.json(depth - 1)).collect();
                format!("[{}]", values.join(", "))
            }
            _ => {
                let pairs: Vec<String> = (0..count)
                    .map(|_| {
                        format!("\"{}\": {}", ["k", "l", "a"][self.below(3)], self.json(depth - 1))
                    })
                    .collect();
                format!("{{{}}}", pairs.join(", "))
            }
        }
    }

    fn values(&mut self) -> String {
        let (tags, doc) = (self.array(), format!("'{}'::jsonb", self.json(3)));
        let text = format!("{} {}", self.word(), self.word());
        let body = format!("to_tsvector('simple', '{text} {}')", self.word());
        let kind = self.below(6).to_string();
        [tags, doc, body, format!("'{text}'"), kind].map(|value| self.or_null(value)).join(", ")
    }

    fn query(&mut self, depth: usize) -> String {
        let word = ["alpha", "beta", "gamma", "ray", "be:*", "al:*", "x"][self.below(7)];
        match self.below(if depth == 0 { 1 } else { 6 }) {
            0 | 1 => word.to_owned(),
            2 => format!("!({})", self.query(depth - 1)),
            kind => {
                let operator = ["&", "|", "<->"][kind - 3];
                format!("({} {operator} {})", self.query(depth - 1), self.query(depth - 1))
            }
        }
    }

    fn path(&mut self) -> String {
        let way = ["$.k", "$.l.k", "$.*.a", "$.k[*]", "$.**.l", "$[*]", "$"][self.below(7)];
        let scalar = self.scalar();
        match self.below(6) {
            0 => format!("@? '{way}'"),
            1 => format!("@? '{way} ? (@ == {scalar})'"),
            2 => format!("@? '{way} ? (@.k == {scalar} || @.a > 0)'"),
            3 => format!("@@ '{way} == {scalar}'"),
            4 => format!("@@ '!({way} == {scalar})'"),
            _ => format!("@@ 'exists({way} ? (@.a == {scalar})) && $.k != {scalar}'"),
        }
    }

    fn pattern(&mut self) -> String {
        let word = self.word().replace('%', "\\%");
        let part: String = word.chars().skip(self.below(2)).collect();
        match self.below(8) {
            0 => format!("LIKE '%{part}%'"),
            1 => format!("LIKE '{word} %'"),
            2 => format!("ILIKE '%{}'", part.to_uppercase()),
            3 => format!("~ '^{}'", word.replace(['\\', '%'], ".")),
            4 => format!("~* '({}|eta g)'", part.replace(['\\', '%'], ".")),
            5 => format!("~ 'al(pha)+ ?{}'", part.replace(['\\', '%'], ".")),
            6 => format!("% '{word} alpha'"),
            _ => format!("= '{word} alpha'"),
        }
    }

    fn condition(&mut self, depth: usize) -> String {
        let kinds = if depth == 0 { 8 } else { 11 };
        match self.below(kinds) {
            0 | 1 => {
                let operator = ["@>", "<@", "&&", "="][self.below(4)];
                format!("tags {operator} {}", self.array())
            }
            2 => format!("'{}' = ANY (tags)", self.word()),
            3 => format!("doc @> '{}'", self.json(2)),
            4 => match self.below(3) {
                0 => format!("doc ? '{}'", ["k", "l", "alpha", "a"][self.below(4)]),
                1 => "doc ?| '{k,alpha}'".to_owned(),
                _ => "doc ?& '{k,l}'".to_owned(),
            },
            5 => format!("doc {}", self.path()),
            6 => format!("body @@ '{}'", self.query(3)),
            7 => match self.below(2) {
                0 => format!("name {}", self.pattern()),
                _ => format!("kind {} {}", ["=", "<", ">="][self.below(3)], self.below(7)),
            },
            8 => format!("({} OR {})", self.condition(depth - 1), self.condition(depth - 1)),
            9 => format!("NOT ({})", self.condition(depth - 1)),
            _ => format!("({} AND {})", self.condition(depth - 1), self.condition(depth - 1)),
        }
    }
}

const TABLE: &str =
    "(id int PRIMARY KEY, tags text[], doc jsonb, body tsvector, name text, kind int)";

const INDEXES: [&str; 6] = [
    "CREATE INDEX ON found USING gin (tags)",
    "CREATE INDEX ON found USING gin (doc)",
    "CREATE INDEX ON found USING gin (doc jsonb_path_ops)",
    "CREATE INDEX ON found USING gin (body)",
    "CREATE INDEX ON found USING gin (name gin_trgm_ops)",
    "CREATE INDEX ON found USING gin (kind, tags, doc)",
];

async fn run(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"));
}

/// Runs a statement on both tables.
async fn write(client: &Client, sql: &str) {
    let both = ["found", "plain"].map(|table| sql.replace("$table", table));
    run(client, &both.join("; ")).await;
}

async fn round(seed: u64, client: &Client) {
    let mut chance = Chance(ChaCha8Rng::seed_from_u64(seed));
    run(client, "DROP TABLE IF EXISTS found, plain").await;
    run(client, &format!("CREATE TABLE found {TABLE}; CREATE TABLE plain {TABLE}")).await;
    let mut next = 0;
    let mut missing = INDEXES.to_vec();

    for step in 0..STEPS {
        // Each index is made at some time, over rows that are there or before them.
        if !missing.is_empty() && chance.below(6) == 0 {
            run(client, missing.swap_remove(chance.below(missing.len()))).await;
        }
        let condition = chance.condition(2);
        match chance.below(8) {
            0 | 1 => {
                let count = 1 + chance.below(20);
                let new: Vec<String> =
                    (next..next + count).map(|id| format!("({id}, {})", chance.values())).collect();
                next += count;
                write(client, &format!("INSERT INTO $table VALUES {}", new.join(", "))).await;
            }
            2 => {
                let values = chance.values();
                let columns = "(tags, doc, body, name, kind)";
                let sql = format!("UPDATE $table SET {columns} = ROW({values}) WHERE {condition}");
                // Few rows at a time, so that they stay different.
                write(client, &format!("{sql} AND id % 7 = {}", chance.below(7))).await;
            }
            3 if chance.below(3) == 0 => {
                let part = chance.below(5);
                write(client, &format!("DELETE FROM $table WHERE {condition} AND id % 5 = {part}"))
                    .await;
            }
            4 if chance.below(10) == 0 && next > 1 => {
                let at = chance.below(next);
                value(client, &format!("SELECT sharddb.split_table('found', {at})")).await;
            }
            _ => {}
        }

        let condition = chance.condition(2);
        let lock = if chance.below(4) == 0 { " FOR UPDATE" } else { "" };
        let ask =
            |table: &str| format!("SELECT id FROM {table} WHERE {condition} ORDER BY id{lock}");
        let (found, plain) = (rows(client, &ask("found")).await, rows(client, &ask("plain")).await);
        assert_eq!(found, plain, "seed {seed}, step {step}: {condition}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn indexes_change_no_answer() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE EXTENSION pg_trgm; CREATE EXTENSION btree_gin").await;
    for seed in testkit::seeds(1..SEEDS + 1) {
        round(seed, &client).await;
    }

    // The indexes were used.
    run(&client, "INSERT INTO found (id, tags) VALUES (-1, '{once}')").await;
    let plan = rows(&client, "EXPLAIN SELECT id FROM found WHERE tags @> '{once}'").await;
    assert!(plan.concat().join("\n").contains("Bitmap Index Scan"), "{plan:?}");
}
