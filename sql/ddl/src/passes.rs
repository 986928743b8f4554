//! In which order the changes of one ALTER TABLE are made: what goes first, then new types, new columns and new
//! constraints, as in PostgreSQL.

use grammar::utility::{SourceChange, TableChange};
use sqlparser::ast::{AlterColumnOperation, AlterTableOperation, Expr, visit_expressions};
use std::ops::ControlFlow;

/// Changes that are made together.
pub(super) enum Step<'a> {
    One(&'a TableChange),
    /// ALTER COLUMN … TYPE, of any number of columns.
    Types(Vec<&'a AlterTableOperation>),
}

/// The changes in the order in which they are made.
pub(super) fn steps(changes: &[TableChange]) -> Vec<Step<'_>> {
    let mut ordered: Vec<&TableChange> = changes.iter().collect();

    // The sort is stable: changes of one pass stay in the order of the statement.
    ordered.sort_by_key(|change| pass(change, changes));

    let mut steps = Vec::with_capacity(ordered.len());
    for change in ordered {
        match (change, steps.last_mut()) {
            (TableChange::Plain(operation), Some(Step::Types(types))) if is_type(operation) => {
                types.push(operation);
            }
            (TableChange::Plain(operation), _) if is_type(operation) => {
                steps.push(Step::Types(vec![operation]));
            }
            _ => steps.push(Step::One(change)),
        }
    }
    steps
}

fn is_type(operation: &AlterTableOperation) -> bool {
    matches!(
        operation,
        AlterTableOperation::AlterColumn { op: AlterColumnOperation::SetDataType { .. }, .. }
    )
}

fn pass(change: &TableChange, all: &[TableChange]) -> u8 {
    use SourceChange::{DropExpression, DropIdentity};
    match change {
        TableChange::Plain(operation) => pass_of_operation(operation, all),
        TableChange::Source { change: DropExpression { .. } | DropIdentity { .. }, .. } => 0,
        _ => 7,
    }
}

fn pass_of_operation(operation: &AlterTableOperation, all: &[TableChange]) -> u8 {
    use AlterColumnOperation as Change;
    use AlterTableOperation as Op;
    match operation {
        // A USING of the same statement may still read the column.
        Op::DropColumn { column_names, .. } => {
            let is_read = |name: &str| usings(all).any(|using| reads_column(using, name));
            if column_names.iter().any(|column| is_read(&column.value)) { 2 } else { 0 }
        }
        Op::DropConstraint { .. } => 0,
        Op::AlterColumn { op, .. } => match op {
            Change::DropDefault | Change::DropNotNull => 0,
            Change::SetDataType { .. } => 1,
            // `ALTER a SET NOT NULL, ADD COLUMN a int` works, since new columns come first.
            Change::SetNotNull => 4,
            _ => 6,
        },
        // New columns come before constraints, which may name them.
        Op::AddColumn { .. } => 3,
        Op::AddConstraint { .. } => 5,
        _ => 7,
    }
}

/// The expressions of USING.
fn usings(changes: &[TableChange]) -> impl Iterator<Item = &Expr> {
    changes.iter().filter_map(|change| match change {
        TableChange::Plain(AlterTableOperation::AlterColumn {
            op: AlterColumnOperation::SetDataType { using, .. },
            ..
        }) => using.as_ref(),
        _ => None,
    })
}

/// Whether an expression has a column of this name.
pub(super) fn reads_column(expr: &Expr, column: &str) -> bool {
    let found = visit_expressions(expr, |part| {
        let name = match part {
            Expr::Identifier(name) => Some(name),
            // `t.a` is the column `a`, too.
            Expr::CompoundIdentifier(names) => names.last(),
            _ => None,
        };
        match name.is_some_and(|name| name.value.eq_ignore_ascii_case(column)) {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    });
    found.is_break()
}
