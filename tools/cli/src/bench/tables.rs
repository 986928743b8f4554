//! The tables of the benchmark. Each is created and filled in one transaction, so that after an
//! interrupted run it either exists with all rows or not at all.

use super::client::describe;
use super::target::Target;
use super::workload::{ACCOUNTS, BRANCHES, ROWS, Script, TELLERS};
use crate::exit::{Failure, print_line};
use std::fmt::Write;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Error};

/// Rows in one INSERT statement.
const INSERT_ROWS: i32 = 1_000;

/// A table: its name, its columns, the number of rows to insert, and the values of each row after
/// its id.
struct Table {
    name: &'static str,
    columns: &'static str,
    rows: i32,
    values: &'static str,
}

const KEY_VALUE: Table = Table {
    name: "sharddb_bench",
    columns: "id int PRIMARY KEY, value text NOT NULL",
    rows: ROWS,
    values: "'value of the beginning'",
};

const BANK: [Table; 4] = [
    Table {
        name: "sharddb_bench_branches",
        columns: "id int PRIMARY KEY, balance bigint NOT NULL",
        rows: BRANCHES,
        values: "0",
    },
    Table {
        name: "sharddb_bench_tellers",
        columns: "id int PRIMARY KEY, balance bigint NOT NULL",
        rows: TELLERS,
        values: "0",
    },
    Table {
        name: "sharddb_bench_accounts",
        columns: "id int PRIMARY KEY, balance bigint NOT NULL",
        rows: ACCOUNTS,
        values: "0",
    },
    Table {
        name: "sharddb_bench_history",
        columns: "teller int, branch int, account int, delta bigint, at timestamp",
        rows: 0,
        values: "",
    },
];

/// Creates the tables of the workload that do not exist yet.
pub(super) async fn prepare(target: &Target, script: Script) -> Result<(), Failure> {
    let mut client = target.connect().await.map_err(|error| target.cannot_connect(&error))?;
    let tables = match script {
        Script::Read | Script::Mixed => std::slice::from_ref(&KEY_VALUE),
        Script::Tpcb => &BANK,
    };
    for table in tables {
        make(&mut client, table).await.map_err(|error| {
            Failure::new(format!("cannot make table {}: {}", table.name, describe(&error)))
        })?;
    }
    Ok(())
}

/// Creates and fills a table unless it exists.
async fn make(client: &mut Client, table: &Table) -> Result<(), Error> {
    let Table { name, columns, .. } = table;

    // The table may be left from an earlier run, which is fine.
    match client.batch_execute(&format!("SELECT 1 FROM {name} LIMIT 1")).await {
        Err(error) if error.code() == Some(&SqlState::UNDEFINED_TABLE) => {}
        other => return other,
    }

    // If the program is interrupted, no table with only a part of its rows is left.
    let transaction = client.transaction().await?;
    transaction.batch_execute(&format!("CREATE TABLE {name} ({columns})")).await?;
    for first in (1..=table.rows).step_by(INSERT_ROWS as usize) {
        transaction.batch_execute(&insert(table, first)).await?;
    }

    transaction.commit().await?;
    print_line(&format!("made table {name} with {} rows", table.rows));
    Ok(())
}

/// An INSERT of the rows from `first` on.
fn insert(table: &Table, first: i32) -> String {
    let mut sql = format!("INSERT INTO {} VALUES ", table.name);
    let last = table.rows.min(first + INSERT_ROWS - 1);
    for id in first..=last {
        let comma = if id == first { "" } else { ", " };
        // Writing into a string does not fail.
        let _ = write!(sql, "{comma}({id}, {})", table.values);
    }
    sql
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inserts_cover_all_rows_once() {
        let table = Table { name: "t", columns: "", rows: 1_001, values: "0" };
        assert!(insert(&table, 1).ends_with(", (1000, 0)"));
        assert_eq!(insert(&table, 1_001), "INSERT INTO t VALUES (1001, 0)");
    }
}
