//! `pg_statistic_ext_data`: what ANALYZE has found out for statistics objects.

use super::pg_stats::value_of;
use crate::cell::{id, text, yes};
use crate::own;
use crate::source::{Items, ScanRequest, source};
use catalog::{CommonTuple, JointStatistics, StatisticsObject, Table, ValueDependency};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{Datum, SqlType};

/// A statistics object whose table was looked at.
#[derive(Clone)]
pub(crate) struct StatisticsDataRow {
    pub(super) table: Arc<Table>,
    pub(super) object: StatisticsObject,
    pub(super) known: JointStatistics,
    /// How many rows the table has.
    pub(super) rows: u64,
}

source! {
    "pg_statistic_ext_data", Items::Now(found), |found: StatisticsDataRow, view| {
        stxoid => id(found.object.oid),
        stxdinherit => yes(found.table.is_partitioned()),
        stxdndistinct => found.distinct(),
        stxddependencies => found.dependencies(),
        stxdmcv => found.common(view),
    }
}

pub(super) fn found(view: &StatementContext, _wanted: &ScanRequest<'_>) -> Vec<StatisticsDataRow> {
    let of_table = |table: Arc<Table>| {
        let statistics = view.statistics_of(table.oid);
        let object = |object: &StatisticsObject| {
            let statistics = statistics.as_ref()?;
            let known = statistics.joint.iter().find(|known| known.object == object.oid)?;
            let (table, object) = (table.clone(), object.clone());
            Some(StatisticsDataRow { table, object, known: known.clone(), rows: statistics.rows })
        };
        table.statistics.iter().filter_map(object).collect::<Vec<_>>()
    };
    own::tables(view, None).into_iter().flat_map(of_table).collect()
}

impl StatisticsDataRow {
    /// The name of the role that owns the statistics object.
    pub(super) fn owner_name(&self, view: &StatementContext) -> Datum {
        text(view.role_name(self.object.owner))
    }

    /// The number that PostgreSQL has for a part: that of the column, or -1 for the first expression.
    fn number(&self, part: u16) -> i32 {
        let part = usize::from(part);
        match self.known.columns.get(part).and_then(|id| self.table.column(*id)) {
            Some(column) => i32::from(column.attnum),
            None => -((part - self.known.columns.len()) as i32 + 1),
        }
    }

    fn numbers(&self, parts: &[u16]) -> Vec<String> {
        parts.iter().map(|part| self.number(*part).to_string()).collect()
    }

    /// `{"1, 2": 100}`: so many combinations of values have these columns.
    pub(super) fn distinct(&self) -> Datum {
        let sets = self.known.distinct.iter().map(|set| {
            let parts = self.numbers(&set.parts).join(", ");
            format!("\"{parts}\": {}", set.count)
        });
        listed(sets.collect())
    }

    /// `{"1 => 2": 1.000000}`: the first column decides on the second one.
    pub(super) fn dependencies(&self) -> Datum {
        listed(self.known.dependencies.iter().map(|known| self.dependency(known)).collect())
    }

    /// `"1 => 2": 1.000000`.
    fn dependency(&self, known: &ValueDependency) -> String {
        // The part that is decided on comes last in the list.
        let mut parts = self.numbers(&known.parts);
        let last = parts.pop().unwrap_or_default();
        format!("\"{} => {last}\": {:.6}", parts.join(", "), self.share(known.rows))
    }

    /// So many rows as a share of the sample.
    fn share(&self, rows: u32) -> f64 {
        f64::from(rows) / f64::from(self.known.seen.max(1))
    }

    fn types(&self) -> Vec<SqlType> {
        let columns = self.known.columns.iter().filter_map(|id| self.table.column(*id));
        let columns = columns.map(|column| column.ty);
        columns.chain(self.object.expressions.iter().map(|expression| expression.ty)).collect()
    }

    /// The values of a frequent combination as texts.
    pub(super) fn values(
        &self,
        view: &StatementContext,
        common: &CommonTuple,
    ) -> Vec<Option<String>> {
        let settings = view.shared.settings();
        let value = |(key, ty): (&Vec<u8>, SqlType)| {
            let value = value_of(key, ty)?;
            (!matches!(value, Datum::Null)).then(|| types::text::to_string(&value, ty, &settings))
        };
        common.keys.iter().zip(self.types()).map(value).collect()
    }

    /// The share of rows with a combination, and the one that would be expected.
    pub(super) fn shares(&self, common: &CommonTuple) -> (f64, f64) {
        let expected = common.alone.iter().map(|rows| self.share(*rows)).product();
        (self.share(common.rows), expected)
    }

    /// The frequent combinations in the form that `pg_mcv_list_items` reads.
    fn common(&self, view: &StatementContext) -> Datum {
        if self.known.common.is_empty() {
            return Datum::Null;
        }
        let item = |common: &CommonTuple| {
            let (share, expected) = self.shares(common);
            functions::statistics::Item { values: self.values(view, common), share, expected }
        };
        let items: Vec<_> = self.known.common.iter().map(item).collect();
        Datum::Bytea(functions::statistics::write(&items).into())
    }
}

/// `{a, b}`; NULL without any.
fn listed(parts: Vec<String>) -> Datum {
    if parts.is_empty() { Datum::Null } else { text(format!("{{{}}}", parts.join(", "))) }
}
