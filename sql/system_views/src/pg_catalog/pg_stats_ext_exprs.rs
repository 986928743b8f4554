//! `pg_stats_ext_exprs`: what ANALYZE has found out about the expressions of statistics objects.

use super::pg_statistic_ext_data::StatisticsDataRow;
use super::pg_stats::{bounds, common_shares, common_values, distinct, width};
use super::pg_stats_ext::readable;
use crate::cell::{int4, opt_text, text, yes};
use crate::source::{Items, ScanRequest, source};
use crate::statistics_text::statistics_expressions;
use catalog::ColumnStatistics;
use sql::resolve::statement_context::StatementContext;
use types::{Datum, SqlType};

/// An expression of a statistics object.
pub(crate) struct Expression {
    found: StatisticsDataRow,
    at: usize,
}

impl Expression {
    fn known(&self) -> &ColumnStatistics {
        &self.found.known.expressions[self.at]
    }

    fn ty(&self) -> SqlType {
        self.found.object.expressions[self.at].ty
    }
}

source! {
    "pg_stats_ext_exprs", Items::Now(expressions), |one: Expression, view| {
        schemaname =>
            opt_text(view.catalog.schema(one.found.table.schema).map(|schema| &schema.name)),
        tablename => text(&one.found.table.name),
        statistics_schemaname =>
            opt_text(view.catalog.schema(one.found.object.schema).map(|schema| &schema.name)),
        statistics_name => text(&one.found.object.name),
        statistics_owner => one.found.owner_name(view),
        expr => {
            let (table, object) = (&one.found.table, &one.found.object);
            opt_text(statistics_expressions(view, table, object).get(one.at))
        },
        inherited => yes(one.found.table.is_partitioned()),
        null_frac => Datum::Float4(one.known().share_of_nulls() as f32),
        avg_width => int4(width(one.ty())),
        n_distinct => distinct(one.known(), one.found.rows),
        most_common_vals => common_values(one.known(), one.ty()),
        most_common_freqs => common_shares(one.known()),
        histogram_bounds => bounds(one.known(), one.ty()),
    }
}

fn expressions(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Expression> {
    let of_object = |found: StatisticsDataRow| {
        let count = found.known.expressions.len().min(found.object.expressions.len());
        (0..count).map(|at| Expression { found: found.clone(), at }).collect::<Vec<_>>()
    };
    readable(view, wanted).into_iter().flat_map(of_object).collect()
}
