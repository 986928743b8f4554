//! Random queries of the kinds that indexes serve, on two schemas with the same rows. One has indexes, partitions,
//! statistics and several ranges; the other has none, and so reads everything. Both answer the same.

use crate::common::{Cluster, rows};
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// Rounds of a run that names no seeds, and queries of a round.
const SEEDS: u64 = 3;
const QUERIES: usize = 250;

const COLUMNS: &str = "id int NOT NULL, a int, b bigint, k int NOT NULL, s text, o boolean, d date, t timestamp, z timestamptz";

/// The times lie around both changes of the zone's offset.
const ROWS: &str = "
    SELECT g, nullif(g * 7 % 311, 5), nullif(g * 13 % 1009, 7), g % 6, nullif(substr(md5(g::text), 1, 1 + g % 3), 'a'),
        nullif(g % 97, 1) = 0, date '2024-03-01' + nullif(g % 260, 9),
        timestamp '2024-03-30 20:00' + nullif(g % 700, 3) * interval '1 min' + g % 2 * interval '210 days',
        timestamptz '2024-03-30 20:00+00' + nullif(g % 650, 4) * interval '1 min' + g / 2 % 2 * interval '5040 h'
    FROM generate_series(1, 4000) g";

const INDEXES: [&str; 21] = [
    "(a)",
    "(a, b)",
    "(a DESC, k)",
    "(b)",
    "(b DESC)",
    "(k, a)",
    "(k, z)",
    "(s)",
    "(upper(s))",
    "(coalesce(a, 0))",
    "(o)",
    "(d)",
    "(t, id)",
    "(z)",
    "(b) WHERE k = 1",
    "(a) INCLUDE (b, k)",
    "(b DESC NULLS LAST)",
    "(o NULLS FIRST, a NULLS FIRST)",
    "(k DESC, d DESC NULLS LAST)",
    "(a) WHERE k IN (1, 2, 4)",
    "(id) WHERE b IS NULL",
];

/// In a pattern, `@` stands for the table's alias, and a word in braces for something of its kind.
const CONDITIONS: &[&str] = &[
    "NOT ({condition})",
    "({condition}) = true",
    "@.a {op} ANY (ARRAY[{k}, {n}])",
    "@.s ILIKE '{s}%'",
    "@.s SIMILAR TO '{s}_*'",
    "(@.a, @.b) BETWEEN ({k}, {n}) AND ({k}, {n})",
    "@.a {op} {n}",
    "@.b {op} {n}",
    "@.id {op} {n}",
    "@.k = {k}",
    "@.k IN ({k}, {k})",
    "@.k NOT IN ({k}, {k})",
    "@.{timed} IN ({time}, {time})",
    "@.{c} IS NULL",
    "@.{c} IS NOT NULL",
    "@.a IS NOT DISTINCT FROM {n}",
    "@.o IS {truth}",
    "NOT @.o",
    "@.s LIKE '{s}%'",
    "@.s ~ '^{s}{quantifier}'",
    "upper(@.s) LIKE upper('{s}_%')",
    "coalesce(@.a, 0) = {k}",
    "@.{timed} {op} {time}",
    "@.{timed} {op} {time}",
    "@.{timed} BETWEEN {time} AND {time}",
    "(@.a, @.b) {op} ({n}, {n})",
    "(@.k, @.a, @.id) {op} ({k}, {n}, {n})",
    "(@.t, @.id) {op} ({time}, {n})",
    "(@.k, @.a) IN (({k}, {n}), ({k}, {n}), ({k}, {n}))",
    "@.a = ANY (ARRAY[{n}, {n}, {n}])",
    "@.a BETWEEN {n} AND {n}",
    "(@.a = {n} OR @.b = {n})",
    "(@.a < {k} OR @.a IS NULL OR @.a = {n})",
    "(@.id < {k} OR @.id > 3990)",
    "({condition} OR {condition})",
    "({condition} AND {condition} OR {condition})",
    "({condition} AND {condition})",
    "@.id = (SELECT {n})",
];

const SOURCES: [&str; 9] = [
    "u",
    "u",
    "p",
    "p",
    "(SELECT * FROM t UNION ALL SELECT * FROM u)",
    "(SELECT id, a, b, k, s, o, d, t, z FROM u WHERE k <> 2)",
    "(SELECT v.id, v.a, w.b, v.k, w.s, v.o, v.d, w.t, v.z FROM u v JOIN t w ON w.id = v.b)",
    "(SELECT min(id) id, a, max(b) b, min(k) k, min(s) s, bool_or(o) o, min(d) d, max(t) t, min(z) z FROM u GROUP BY a)",
    "(SELECT DISTINCT ON (a) * FROM u ORDER BY a, id)",
];

const JOINS: [&str; 9] = [
    "y.id = x.a",
    "y.id = x.b",
    "y.a = x.id",
    "y.b = x.a",
    "y.a = x.a AND y.k = x.k",
    "y.s = x.s AND y.b = x.b",
    "y.id = x.a AND y.k <> x.k",
    "y.a = x.b AND y.z > x.t",
    "y.id = x.b AND {other}",
];

/// These compare all pairs where there is no index.
const LOOSE_JOINS: [&str; 5] = [
    "y.id BETWEEN x.a AND x.a + 2",
    "y.id = ANY (ARRAY[x.a, x.b])",
    "(y.id = x.a OR y.id = x.b)",
    "(y.a = x.id OR y.b = x.id)",
    "y.id > x.id + 3980",
];

const FORMS: &[&str] = &[
    "SELECT x.id, y.id FROM t x {join} {table} y ON y.id = (SELECT max(id) FROM u WHERE a = x.a) WHERE x.b = {n} ORDER BY 1",
    "SELECT id, sum(b) OVER (PARTITION BY a), lag(id) OVER (PARTITION BY a, k ORDER BY id) FROM {table} x ORDER BY a {direction}, id {limit}",
    "SELECT x.id, generate_series(1, x.k) FROM {table} x ORDER BY {order}, 2 {limit}",
    "SELECT x.id FROM {table} x WHERE EXISTS (SELECT FROM u y WHERE {on} AND y.b = {n}) ORDER BY 1",
    "SELECT x.id FROM {table} x WHERE {where} ORDER BY 1",
    "SELECT count(*), sum(x.id), min(x.s) FROM {table} x WHERE {where}",
    "SELECT x.id, x.{c} FROM {table} x WHERE {where} ORDER BY {order} {limit}",
    "SELECT x.id, x.b + 1 FROM {table} x ORDER BY {order} {limit}",
    "SELECT x.id FROM t x WHERE {where} ORDER BY {order} {limit} FOR UPDATE SKIP LOCKED",
    "SELECT x.id, x.{c} FROM {source} x WHERE {where} ORDER BY {order}, 2 {limit}",
    "SELECT min(x.{ordered}), max(x.{ordered}) FROM {source} x WHERE {where}",
    "SELECT max(x.{ordered}), max(upper(x.s)) FROM {table} x",
    "SELECT x.{c}, count(*), sum(x.b) FROM {table} x WHERE {where} GROUP BY 1 ORDER BY 1 {direction} {limit}",
    "SELECT x.a, x.k, count(*) FROM {table} x GROUP BY 1, 2 ORDER BY 1 {direction}, 2 {direction} {limit}",
    "SELECT DISTINCT x.{c}, x.k FROM {table} x WHERE {where} ORDER BY 1 {direction}, 2 {limit}",
    "SELECT DISTINCT ON (x.a) x.a, x.id FROM {table} x ORDER BY x.a {direction}, x.id {direction} {limit}",
    "SELECT * FROM (SELECT id, row_number() OVER (ORDER BY {order}) n FROM {table} x) w WHERE n <= {n} ORDER BY n",
    "SELECT id, rank() OVER (PARTITION BY a ORDER BY b) FROM {table} x ORDER BY a, b, id {limit}",
    "SELECT x.id, y.id, y.b FROM {table} x {join} {source} y ON {on} WHERE {where} ORDER BY {order}, 2, 3 {limit}",
    "SELECT x.id, y.id, y.b FROM {table} x {join} {source} y ON {on} ORDER BY {order}, 2, 3 {limit}",
    "SELECT x.id, y.id, y.b FROM t x {join} {source} y ON {on} WHERE x.a = {n} ORDER BY 1, 2, 3",
    "SELECT x.id, y.id FROM t x {join} {table} y ON {loose} WHERE x.b = {n} ORDER BY 1, 2",
    "SELECT x.id FROM t x LEFT JOIN u y ON y.id = x.b * 9 WHERE coalesce(y.a, 0) = 0 AND x.a = {n} ORDER BY 1",
    "SELECT x.id FROM {table} x WHERE {not} EXISTS (SELECT FROM {source} y WHERE {on}) ORDER BY {order} {limit}",
    "SELECT x.id FROM {table} x WHERE x.{key} IN (SELECT y.{key} FROM {source} y WHERE y.b = {n}) ORDER BY 1",
    "SELECT x.id, (SELECT max(y.b) FROM {table} y WHERE y.a = x.a) FROM t x WHERE {where} ORDER BY {order} {limit}",
    "SELECT EXISTS (SELECT FROM t x JOIN {source} y ON {on} WHERE {where})",
    "SELECT count(*) FROM (SELECT FROM {table} x JOIN {source} y ON {on} WHERE {where} {limit}) w",
];

/// They leave the rows as they are.
const WRITES: [&str; 3] = [
    "WITH w AS (UPDATE {table} x SET b = b WHERE {where} AND x.id < 500 RETURNING id) SELECT id FROM w ORDER BY 1",
    "BEGIN; WITH w AS (DELETE FROM {table} x WHERE {where} AND x.a < 30 RETURNING id) SELECT sum(id) FROM w; ROLLBACK",
    "WITH w AS (UPDATE {table} x SET k = x.k FROM {source} y WHERE {on} AND y.b = {n} RETURNING x.id) SELECT sum(id) FROM w",
];

struct Chance(ChaCha8Rng);

impl Chance {
    fn pick(&mut self, patterns: &[&str]) -> String {
        let mut rest = *patterns.choose(&mut self.0).unwrap();
        let mut out = String::new();
        while let Some((before, after)) = rest.split_once('{') {
            let (word, after) = after.split_once('}').unwrap();
            out = out + before + &self.of_kind(word);
            rest = after;
        }
        out + rest
    }

    fn of_kind(&mut self, kind: &str) -> String {
        match kind {
            "n" if self.0.random_bool(0.03) => "NULL::int".into(),
            "n" => self.0.random_range(0..330).to_string(),
            "k" => self.0.random_range(0..7).to_string(),
            "minute" => format!("0{}:{}0", self.0.random_range(0..5), self.0.random_range(0..6)),
            "op" => self.pick(&["=", "=", "<", "<=", ">", ">="]),
            "truth" => self.pick(&["TRUE", "FALSE", "NOT TRUE", "NOT FALSE"]),
            "s" => self.pick(&["a", "f", "3", "9f", "c4", "a8", ""]),
            "quantifier" => self.pick(&["", "", "*", "?", "+", "$", "|b"]),
            "c" => self.pick(&["a", "b", "k", "s", "o", "d", "t", "z"]),
            "ordered" => self.pick(&["id", "a", "b", "s", "d", "t", "z"]),
            "key" => self.pick(&["id", "a", "b"]),
            "timed" => self.pick(&["d", "t", "z"]),
            "day" => self.pick(&["2024-03-31", "2024-10-27"]),
            "time" => self.pick(&[
                "date '{day}'",
                "timestamp '{day} {minute}'",
                "timestamptz '{day} {minute}+00'",
            ]),
            "condition" => self.pick(CONDITIONS),
            "where" => self
                .pick(&["{condition}", "{condition}", "{condition} AND {condition}"])
                .replace('@', "x"),
            "other" => self.pick(CONDITIONS).replace('@', "y"),
            "table" => self.pick(&["t", "t", "p"]),
            "source" => self.pick(&SOURCES),
            "join" => self.pick(&["JOIN", "LEFT JOIN"]),
            "on" => self.pick(&JOINS),
            "loose" => self.pick(&LOOSE_JOINS),
            "not" => self.pick(&["", "NOT"]),
            "direction" => self.pick(&["", "", "DESC", "DESC", "NULLS FIRST", "DESC NULLS LAST"]),
            "sorted" => {
                self.pick(&["x.{c} {direction}", "x.{c} {direction}", "upper(x.s) {direction}"])
            }
            "order" => self.pick(&[
                "x.id {direction}",
                "{sorted}, x.id {direction}",
                "{sorted}, {sorted}, x.id",
            ]),
            "limit" => {
                self.pick(&["LIMIT 1", "LIMIT {k}", "LIMIT 20", "LIMIT 10 OFFSET {k}", "LIMIT {n}"])
            }
            other => panic!("{other}"),
        }
    }

    /// The schema with indexes.
    fn indexed(&mut self) -> String {
        let mut out = format!(
            "CREATE TABLE t ({COLUMNS}, PRIMARY KEY (id)); CREATE TABLE u ({COLUMNS}, UNIQUE (id));"
        );
        let (by, bounds) = *[
            (
                "RANGE (id)",
                ["FROM (1000) TO (MAXVALUE)", "FROM (MINVALUE) TO (100)", "FROM (100) TO (1000)"],
            ),
            (
                "RANGE (k, a)",
                [
                    "FROM (0, 50) TO (2, 100)",
                    "FROM (2, 100) TO (3, MAXVALUE)",
                    "FROM (5, MINVALUE) TO (5, 200)",
                ],
            ),
            ("LIST (k)", ["IN (0, 3)", "IN (1)", "IN (2, 4, 5)"]),
            (
                "HASH (a)",
                [
                    "WITH (MODULUS 2, REMAINDER 0)",
                    "WITH (MODULUS 4, REMAINDER 1)",
                    "WITH (MODULUS 4, REMAINDER 3)",
                ],
            ),
        ]
        .choose(&mut self.0)
        .unwrap();
        out += &format!("CREATE TABLE p ({COLUMNS}) PARTITION BY {by}; CREATE INDEX ON p (id);");
        for (at, bound) in bounds.iter().enumerate() {
            out += &format!("CREATE TABLE p{at} PARTITION OF p FOR VALUES {bound};");
        }
        if by == "RANGE (k, a)" {
            out += "CREATE TABLE rest PARTITION OF p DEFAULT;";
        }

        for table in ["t", "u", "p"] {
            for index in INDEXES.sample(&mut self.0, 10) {
                out += &format!("CREATE INDEX ON {table} {index};");
            }
            out += &format!("INSERT INTO {table} {ROWS};");
        }
        out
    }
}

#[tokio::test]
async fn indexes_change_no_answer() {
    let cluster = Cluster::start(3).await;
    let (indexed, plain) = (cluster.client(0).await, cluster.client(1).await);
    let zone = "SET timezone = 'Europe/Berlin'";
    let tables = format!(
        "CREATE TABLE t ({COLUMNS}); INSERT INTO t {ROWS}; CREATE TABLE u AS TABLE t; CREATE TABLE p AS TABLE t"
    );
    plain
        .batch_execute(&format!("{zone}; CREATE SCHEMA plain; SET search_path = plain; {tables}"))
        .await
        .unwrap();

    for seed in testkit::seeds(1..SEEDS + 1) {
        let mut chance = Chance(ChaCha8Rng::seed_from_u64(seed));
        let schema = format!(
            "{zone}; CREATE SCHEMA s{seed}; SET search_path = s{seed}; {}",
            chance.indexed()
        );
        indexed.batch_execute(&schema).await.unwrap();
        indexed
            .batch_execute("SELECT sharddb.split_table('t', 150), sharddb.split_table('t', 2000)")
            .await
            .unwrap();

        for number in 0..QUERIES {
            // Plans without statistics are others.
            if number == QUERIES / 5 {
                indexed.batch_execute("ANALYZE t, u, p").await.unwrap();
            }
            let query = chance.pick(if number % 10 == 0 { &WRITES } else { FORMS });
            assert_eq!(
                rows(&indexed, &query).await,
                rows(&plain, &query).await,
                "seed {seed}: {query}"
            );
        }
        indexed.batch_execute(&format!("DROP SCHEMA s{seed} CASCADE")).await.unwrap();
    }
}
