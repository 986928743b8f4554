//! `pg_foreign_table`.

use crate::cell::{id, texts};
use crate::own;
use crate::source::{Items, source};
use catalog::{ForeignSource, Oid};

source! {
    "pg_foreign_table",
    Items::Now(|view, wanted| {
        let tables = own::tables(view, wanted.oids("ftrelid").as_deref());
        tables.iter().filter_map(|table| Some((table.oid, table.foreign.clone()?))).collect()
    }),
    |table: (Oid, ForeignSource), _view| {
        ftrelid => id(table.0),
        ftserver => id(table.1.server),
        ftoptions => texts(&table.1.options.shown()),
    }
}
