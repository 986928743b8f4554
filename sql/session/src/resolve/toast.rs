//! TOAST tables. They hold nothing here, and `pg_class` lists one only to show its `toast.*` parameters, as pg_dump asks.

use super::statement_context::StatementContext;
use catalog::{Header, Oid, PG_TOAST, Relation, Table, TableKind};
use std::sync::Arc;
use types::{SqlType, oid};

/// Added to the OID of a table.
const OID_OFFSET: Oid = 1 << 30;

/// PostgreSQL makes one for a table whose rows may be about this long.
const THRESHOLD_BYTES: i64 = 2_000;

pub fn of(table: &Table) -> Option<Relation> {
    let row_bytes = || table.visible_columns().map(|column| bytes_max(column.ty)).sum::<i64>();
    if table.toast_options.is_empty() || table.is_partitioned() || row_bytes() < THRESHOLD_BYTES {
        return None;
    }

    let header = Header::new(
        table.oid.checked_add(OID_OFFSET)?,
        PG_TOAST,
        format!("pg_toast_{}", table.oid),
    );
    let toast = Table::new(header.owned_by(table.owner), TableKind::default());
    Some(Relation::Table(Arc::new(Table { options: table.toast_options.clone(), ..toast })))
}

pub fn by_oid(view: &StatementContext, toast: Oid) -> Option<Relation> {
    of_own_table(view, toast.checked_sub(OID_OFFSET)?)
}

pub fn by_name(view: &StatementContext, name: &str) -> Option<Relation> {
    of_own_table(view, name.strip_prefix("pg_toast_")?.parse().ok()?)
}

fn of_own_table(view: &StatementContext, table: Oid) -> Option<Relation> {
    of(view.catalog.table(table).filter(|_| !view.is_in_other_database(table))?)
}

/// Only values of variable length count.
fn bytes_max(ty: SqlType) -> i64 {
    match ty.oid {
        oid::VARCHAR | oid::BPCHAR if ty.typmod >= 0 => i64::from(ty.typmod) * 4,
        oid::NUMERIC | oid::BIT | oid::VARBIT if ty.typmod >= 0 => 0,
        _ if types::type_by_oid(ty.oid).is_some_and(|info| info.storage == 'p') => 0,
        _ => THRESHOLD_BYTES,
    }
}
