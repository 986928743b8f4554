//! The queries of the golden plans (`testdata/plan`) over real rows. One that reads few rows does so too under a policy, with a
//! locale, on partitions, through views and inside a function.

use crate::common::{Cluster, rows};
use crate::rows_read::{EXPLAIN, read_in_plan};
use std::collections::BTreeMap;
use tokio_postgres::Client;

/// Larger tables shrink to this, and their distinct values in proportion, down to the second number.
const ROWS_MAX: u64 = 3000;
const DISTINCT_MIN: u64 = 600;

/// A query that reads more has no cliff to fall from.
const FEW_ROWS: u64 = 300;

/// What is not leakproof, and so finds no index under a policy in PostgreSQL either.
const LEAKY: [&str; 7] = ["@>", "&&", "@@", " ? ", "any (tags)", " like ", "day > now()"];

#[derive(Clone, Copy, PartialEq)]
enum Layout {
    Plain,
    Locale,
    Partitioned,
}

impl Layout {
    fn schema(self) -> &'static str {
        ["plain", "locale", "partitioned"][self as usize]
    }
}

/// The queries of all scripts, by the commands that set up their tables.
fn golden_queries() -> BTreeMap<Vec<String>, Vec<String>> {
    let mut all = BTreeMap::<_, Vec<String>>::new();
    for file in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../testdata/plan")).unwrap()
    {
        let script = std::fs::read_to_string(file.unwrap().path()).unwrap();
        let blocks = script.split("\n\n").filter_map(|block| block.split_once("\n---\n"));

        // An error begins with its SQLSTATE.
        let (setup, queries): (Vec<String>, Vec<String>) = blocks
            .filter(|(_, output)| !output.starts_with(|c: char| c.is_ascii_digit()))
            .flat_map(|(input, _)| input.lines())
            .filter(|line| !line.starts_with('#') && !line.contains("$1"))
            .map(str::to_owned)
            .partition(|line| {
                ["create", "analyzed", "spread"].iter().any(|word| line.starts_with(word))
            });
        all.entry(setup).or_default().extend(queries);
    }
    all
}

/// Fills a table about as its line `analyzed` says. `columns`: their names and types.
fn insert(table: &str, columns: &[Vec<String>], setup: &[String]) -> String {
    let line = setup.iter().find(|line| line.starts_with(&format!("analyzed {table} ")));
    let words: Vec<&str> = line.iter().flat_map(|line| line.split(' ')).skip(1).collect();
    let number = |name: &str| words.chunks(2).find(|pair| pair[0] == name)?[1].parse::<u64>().ok();
    let all = number(table).unwrap_or(ROWS_MAX);
    let count = all.min(ROWS_MAX);

    let values = columns.iter().map(|column| {
        let distinct = number(&column[0]).unwrap_or(all);
        let n = format!("(g % {})", (distinct * count / all).max(distinct.min(DISTINCT_MIN)));
        match column[1].as_str() {
            "text" | "tsvector" => format!("('w' || {n})::{}", column[1]),
            "text[]" => format!("ARRAY['w' || {n}]"),
            "jsonb" => format!("jsonb_build_object('w' || {n}, 1)"),
            "date" | "timestamp without time zone" => format!("date '2024-01-05' - {n}"),
            "boolean" => format!("{n} > 5"),
            _ => n,
        }
    });
    let values = values.collect::<Vec<_>>().join(", ");
    format!(
        "INSERT INTO {table} SELECT {values} FROM generate_series(1, {count}) g; ANALYZE {table}"
    )
}

async fn create(client: &Client, layout: Layout, setup: &[String]) {
    rows(client, &format!("CREATE SCHEMA {0}; SET search_path = {0}, public", layout.schema()))
        .await;
    for line in setup.iter().filter(|line| line.starts_with("create table")) {
        let words: Vec<&str> = line.split(' ').collect();
        let (table, first) = (words[2], &words[3][1..]);
        let partition = |at: u8| {
            format!(
                "CREATE TABLE {table}_{at} PARTITION OF {table} FOR VALUES WITH (MODULUS 2, REMAINDER {at})"
            )
        };
        let definition = match layout {
            Layout::Plain => format!(
                "{line}; CREATE VIEW views.{table} AS TABLE {table}; ALTER TABLE {table} ENABLE ROW LEVEL SECURITY;
                CREATE POLICY everyone ON {table} USING ({first}::text <> current_user)"
            ),
            Layout::Locale => [" ", ",", ")"].iter().fold(line.clone(), |line, end| {
                line.replace(&format!(" text{end}"), &format!(" varchar COLLATE \"en-x-icu\"{end}"))
            }),
            Layout::Partitioned => {
                format!("{line} PARTITION BY HASH ({first}); {}; {}", partition(0), partition(1))
            }
        };
        rows(client, &definition).await;

        let columns = format!(
            "SELECT attname, atttypid::regtype FROM pg_attribute WHERE attrelid = 'plain.{table}'::regclass AND attnum > 0 ORDER BY attnum"
        );
        let columns = rows(client, &columns).await;
        for index in setup.iter().filter(|line| line.contains(&format!("index on {table} "))) {
            rows(client, index).await;

            // With a locale, prefixes need an index of their own.
            let is_alone = |column: &Vec<String>| {
                column[1] == "text" && index.ends_with(&format!("({})", column[0]))
            };
            if layout == Layout::Locale && columns.iter().any(is_alone) {
                rows(client, &index.replace(')', " varchar_pattern_ops)")).await;
            }
        }
        rows(client, &insert(table, &columns, setup)).await;
    }
}

/// Statements that explain a query in PL/pgSQL, with variables in the place of the numbers that it compares with.
fn in_function(query: &str) -> String {
    let (mut words, mut variables): (Vec<String>, _) = (Vec::new(), String::new());
    for word in query.split(' ') {
        let is_operand = words.last().is_some_and(|last| {
            ["=", "<", "<=", ">", ">=", "between", "and", "limit"].contains(&last.as_str())
        });
        if is_operand && word.parse::<i32>().is_ok() {
            variables += &format!("v{} int = {word}; ", words.len());
            words.push(format!("v{}", words.len()));
        } else {
            words.push(word.to_owned());
        }
    }

    format!(
        "CREATE FUNCTION explained() RETURNS SETOF text LANGUAGE plpgsql AS $$ DECLARE shown text; {variables}
        BEGIN FOR shown IN {EXPLAIN} {} LOOP RETURN NEXT shown; END LOOP; END $$; SELECT explained()",
        words.join(" ")
    )
}

#[tokio::test]
async fn golden_queries_read_as_little_in_every_setting() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    rows(
        &client,
        "CREATE EXTENSION btree_gin; CREATE ROLE app IN ROLE pg_read_all_data, pg_write_all_data",
    )
    .await;

    let (mut wrong, mut compared) = (Vec::new(), 0);
    for (setup, queries) in golden_queries() {
        rows(
            &client,
            "DROP SCHEMA IF EXISTS views, plain, locale, partitioned CASCADE; CREATE SCHEMA views",
        )
        .await;
        for layout in [Layout::Plain, Layout::Locale, Layout::Partitioned] {
            create(&client, layout, &setup).await;
        }
        rows(&client, "SET search_path = plain").await;

        for query in queries {
            let (usual, _) = read_in_plan(&client, &format!("{EXPLAIN} {query}")).await;
            if usual > FEW_ROWS {
                continue;
            }
            let under = |setting: &str| format!("SET LOCAL {setting}; {EXPLAIN} {query}");
            let mut variants = vec![in_function(&query)];
            variants.extend(
                ["locale", "partitioned", "views"]
                    .map(|name| under(&format!("search_path = {name}"))),
            );
            variants
                .extend(LEAKY.iter().all(|part| !query.contains(part)).then(|| under("ROLE app")));

            for variant in variants {
                let (read, plan) = read_in_plan(&client, &variant).await;
                if read > 3 * usual + FEW_ROWS {
                    wrong.push(format!("{variant}\nreads {read} rows, not {usual}:\n{plan}\n"));
                }
                compared += 1;
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(compared > 250, "only {compared} variants were compared");
}
