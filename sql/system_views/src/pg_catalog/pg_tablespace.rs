//! `pg_tablespace`: the two that every database has.

use crate::cell::{id, text};
use crate::source::{Items, source};
use catalog::{Oid, POSTGRES_ROLE};

source! {
    "pg_tablespace", Items::Now(|_, _| vec![(1663, "pg_default"), (1664, "pg_global")]),
    |found: (Oid, &'static str), view| {
        oid => id(found.0),
        spcname => text(found.1),
        spcowner => id(POSTGRES_ROLE),
    }
}
