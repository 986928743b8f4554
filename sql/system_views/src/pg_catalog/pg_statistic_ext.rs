//! `pg_statistic_ext`: what CREATE STATISTICS has asked for.

use super::pg_attribute::statistics_target;
use crate::cell::{array, id, text};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::{StatisticsObject, Table};
use sql::common::values::vector;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Datum, oid};

/// A statistics object with its table.
pub(crate) struct StatisticsRow {
    table: Arc<Table>,
    object: StatisticsObject,
}

source! {
    "pg_statistic_ext", Items::Now(objects), |found: StatisticsRow, view| {
        oid => id(found.object.oid),
        stxrelid => id(found.table.oid),
        stxname => text(&found.object.name),
        stxnamespace => id(found.object.schema),
        stxowner => id(found.object.owner),
        stxstattarget => statistics_target(view, found.object.target),
        stxkeys => {
            let columns = found.object.columns.iter().filter_map(|id| found.table.column(*id));
            vector(oid::INT2, columns.map(|column| Datum::Int2(column.attnum)).collect())
        },
        stxexprs => match found.object.expressions.as_slice() {
            [] => Datum::Null,
            all => text(all.iter().map(|e| e.text.as_str()).collect::<Vec<_>>().join(", ")),
        },
        stxkind => array(oid::CHAR, found.object.kinds.bytes().map(Datum::Char).collect()),
    }
}

fn objects(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<StatisticsRow> {
    let oids = wanted.oids_of_either("stxrelid", "oid");
    own::tables(view, oids.as_deref()).into_iter().flat_map(of_table).collect()
}

fn of_table(table: Arc<Table>) -> impl Iterator<Item = StatisticsRow> {
    let objects = table.statistics.clone().into_iter();
    objects.map(move |object| StatisticsRow { table: table.clone(), object })
}
