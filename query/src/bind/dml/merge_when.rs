//! The WHEN clauses of MERGE.

use super::written::Written;
use super::{has_parts, target};
use crate::bind::Binder;
use crate::bind::errors::syntax_error;
use crate::bind::query::Clause;
use crate::bind::scope::Scope;
use crate::plan::expr::Expr;
use crate::plan::rel::{MergeAction, MergeWhen};
use grammar::node::merge_overriding;
use sqlparser::ast::{
    self, MergeClauseKind, MergeInsertExpr, MergeInsertKind, MergeUpdateKind, Spanned,
};
use types::{SqlError, SqlResult};

impl Binder<'_> {
    /// A WHEN clause. `scope`: the rows that it can read.
    pub(super) fn merge_when(
        &mut self,
        when: &ast::MergeClause,
        written: &Written,
        scope: &Scope<'_>,
    ) -> SqlResult<MergeWhen> {
        self.enter(Clause::Where);
        let condition = match &when.predicate {
            Some(predicate) => Some(self.condition(predicate, "WHEN", scope)?),
            None => None,
        };

        self.enter(Clause::Set);
        let action = match &when.action {
            ast::MergeAction::DoNothing { .. } => MergeAction::Nothing,
            ast::MergeAction::Delete { .. } => {
                self.note_deleted(written);
                MergeAction::Delete
            }
            ast::MergeAction::Update(update) => match &update.kind {
                MergeUpdateKind::Set(assignments) => {
                    MergeAction::Update(self.assignments(assignments, written, scope)?)
                }
                // Other databases know this form, PostgreSQL does not.
                MergeUpdateKind::Wildcard => {
                    return Err(SqlError::not_supported("UPDATE * is not supported"));
                }
            },
            ast::MergeAction::Insert(insert) => {
                MergeAction::Insert(self.merge_insert(insert, written, scope)?)
            }
        };
        let matched = when.clause_kind == MergeClauseKind::Matched;
        Ok(MergeWhen { matched, condition, action })
    }

    /// The value of every column of the table in a new row.
    fn merge_insert(
        &mut self,
        insert: &MergeInsertExpr,
        written: &Written,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Expr>> {
        let overriding = merge_overriding(insert);
        let columns = self.insert_columns(&insert.columns, written)?;
        self.note_written(written, &columns, true);
        // `INSERT DEFAULT VALUES`.
        let Some(values) = merge_values(insert)? else {
            return self.row_values(overriding, written, &[], Vec::new());
        };

        let place =
            || values.get(columns.len()).map_or_else(|| insert.insert_token.0.span, |v| v.span());
        self.check_width(values.len(), columns.len(), &insert.columns, place)?;

        // `INSERT (a[1], a[2]) VALUES (…)` puts both values into one array.
        let targets = insert.columns.iter().map(target).collect::<Result<Vec<_>, _>>()?;
        if has_parts(&targets) {
            let places = (columns.as_slice(), targets.as_slice());
            let given = self.part_values(overriding, values, written, places, scope)?;
            let (positions, exprs): (Vec<usize>, Vec<Expr>) = given.into_iter().unzip();
            return self.row_values(overriding, written, &positions, exprs);
        }

        let mut given = Vec::with_capacity(values.len());
        for (value, position) in values.iter().zip(&columns) {
            given.push(self.insert_value(overriding, value, written, *position, scope)?);
        }

        // Columns without a value get their defaults.
        self.row_values(overriding, written, &columns[..values.len()], given)
    }
}

/// The values of a new row; `None` where it has the defaults alone.
fn merge_values(insert: &MergeInsertExpr) -> SqlResult<Option<&[ast::Expr]>> {
    match &insert.kind {
        MergeInsertKind::Values(values) => match values.rows.as_slice() {
            [row] => Ok(Some(row.content.as_slice())),
            _ => Err(syntax_error("MERGE inserts one row at a time")),
        },
        _ => Ok(None),
    }
}

/// Behind a clause without a condition, another one of its kind never fits.
pub(super) fn check_reachable(clauses: &[ast::MergeClause]) -> SqlResult<()> {
    let mut settled: Vec<MergeClauseKind> = Vec::new();
    for when in clauses {
        if settled.contains(&when.clause_kind) {
            let message = "unreachable WHEN clause specified after unconditional WHEN clause";
            return Err(syntax_error(message));
        }
        if when.predicate.is_none() {
            settled.push(when.clause_kind);
        }
    }
    Ok(())
}
