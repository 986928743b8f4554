//! Plans as EXPLAIN shows them: `testdata/plan` has a script for each rule of the optimiser, and for the
//! choice of indexes, of joins and of their order.
//!
//! ```text
//! create table orders (id int primary key, customer int not null, day date)
//! create index on orders (customer)
//! analyzed orders 1000000 customer 50000
//!
//! select id from orders where customer = 7
//! ---
//! Index Only Scan using orders_customer_idx on orders
//!   Index Cond: (customer = 7)
//! ```
//!
//! `analyzed` says how many rows a table has, and how many different values some of its columns; `spread`
//! says between which numbers the values of a column lie, all equally often.

use super::Db;
use super::memory::{index, table};
use grammar::Utility;
use grammar::ast::{self, ColumnOption, TableConstraint};
use schema::{ColumnStatistics, IndexColumn, IndexMethod, Statistics, Table};
use std::path::Path;
use std::sync::Arc;
use types::{Datum, Direction, SqlType};

#[test]
fn plans() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../testdata/plan");
    testkit::run_scripts(&folder, Db::default, |db, words| match words {
        ["create", ..] => {
            db.create(&words.join(" "));
            String::new()
        }
        ["analyzed", name, rows, columns @ ..] => {
            db.analyzed(name, rows, columns);
            String::new()
        }
        ["spread", name, column, low, high] => {
            db.spread(name, column, low, high);
            String::new()
        }
        _ => db.explained(&words.join(" ")),
    });
}

impl Db {
    fn explained(&mut self, sql: &str) -> String {
        let lines = match self.try_run(&format!("explain (costs off) {sql}"), &[]) {
            Ok((lines, _)) => lines,
            Err(error) => return format!("{}: {}", error.code.0, error.message),
        };
        // All tables lie in one range here, and the methods of scans have their own tests.
        let lines =
            lines.iter().filter(|line| !line.contains(" Ranges: ") && !line.contains(" Method: "));
        lines.map(|line| format!("{line}\n")).collect()
    }

    fn create(&mut self, sql: &str) {
        match grammar::parse_statement(sql).expect(sql).utility().expect(sql) {
            Utility::CreateTable(create) => {
                let oid = 100 * (self.catalog.tables.len() as u32 + 1);
                self.catalog.tables.push(Arc::new(new_table(oid, create, &self.catalog)));
            }
            Utility::CreateIndex(create) => {
                let table = self.table_mut(&create.table.name.to_string());
                let columns: Vec<IndexColumn> =
                    create.columns.iter().map(|column| key_column(table, column)).collect();
                let names: Vec<&str> = columns
                    .iter()
                    .filter_map(|key| table.column(key.column).map(|column| column.name.as_str()))
                    .collect();
                let name = format!("{}_{}_idx", table.name, names.join("_"));
                let id = table.indexes.len() as u16 + 1;
                let mut index = index(id, &name, columns, create.unique);
                index.predicate = create.predicate.as_ref().map(ToString::to_string);
                if create.method.as_ref().is_some_and(|method| method.is_word("gin")) {
                    (index.method, index.has_search_keys) = (IndexMethod::Gin, true);
                }
                table.indexes.push(index);
            }
            other => panic!("{other:?}"),
        }
    }

    fn analyzed(&mut self, name: &str, rows: &str, columns: &[&str]) {
        let table = self.table_mut(name);
        let column = |pair: &[&str]| {
            let column = table.columns.iter().find(|c| c.name == pair[0]).expect(pair[0]);
            let distinct = pair[1].parse().expect("a number of values");
            ColumnStatistics::of_distinct(column.id, distinct)
        };
        let rows = rows.parse().expect("a number of rows");
        let columns = columns.chunks(2).map(column).collect();
        let found = Statistics { columns, ..Statistics::of_rows(rows) };
        let oid = table.oid;
        self.catalog.statistics.insert(oid, Arc::new(found));
    }

    fn spread(&mut self, table: &str, column: &str, low: &str, high: &str) {
        let (low, high): (i32, i32) = (low.parse().expect(low), high.parse().expect(high));
        let key = |part: i32| {
            let mut key = Vec::new();
            let value = Datum::Int4(low + (high - low) / 10 * part);
            types::key::put(&value, SqlType::INT4, Direction::Asc, &mut key);
            key
        };

        let table = self.table_mut(table);
        let id = table.columns.iter().find(|c| c.name == column).expect(column).id;
        let oid = table.oid;
        let known = self.catalog.statistics.get_mut(&oid).expect("an analysed table");
        let mut columns = Arc::make_mut(known).columns.iter_mut();
        let column = columns.find(|found| found.column == id).expect("an analysed column");
        column.bounds = (0..=10).map(key).collect();
    }

    fn table_mut(&mut self, name: &str) -> &mut Table {
        let found = self.catalog.tables.iter_mut().find(|table| table.name == name).expect(name);
        Arc::make_mut(found)
    }
}

/// A table whose primary key is made of its first columns.
fn new_table(oid: u32, create: &ast::CreateTable, catalog: &super::MemoryCatalog) -> Table {
    let is_not_null = |option: &ColumnOption| {
        matches!(
            option,
            ColumnOption::NotNull { .. } | ColumnOption::Constraint(TableConstraint::PrimaryKey(_))
        )
    };
    let names: Vec<String> = create.columns.iter().map(|c| c.name.value.clone()).collect();
    let columns: Vec<(&str, SqlType, bool)> = create
        .columns
        .iter()
        .zip(&names)
        .map(|(column, name)| {
            let ty = binder::data_type(column.data_type.as_ref().expect("a type"), catalog)
                .expect("a known type");
            (name.as_str(), ty, column.options.iter().any(is_not_null))
        })
        .collect();
    let keys = create.constraints.iter().find_map(|constraint| match constraint {
        TableConstraint::PrimaryKey(key) => Some(key.columns.len()),
        _ => None,
    });
    table(oid, &create.table.name.to_string(), keys.unwrap_or(1), &columns)
}

fn key_column(table: &Table, item: &ast::IndexElement) -> IndexColumn {
    let name = item.expr.to_string();
    let column = table.columns.iter().find(|column| column.name == name).expect("a column").id;
    let is_desc = item.descending == Some(true);
    IndexColumn::new(column, if is_desc { Direction::Desc } else { Direction::Asc })
}
