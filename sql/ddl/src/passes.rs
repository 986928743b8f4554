//! In which order the changes of one ALTER TABLE are made: what goes first, then new types, new columns and new
//! constraints, as in PostgreSQL.

use grammar::ast::{
    AlterColumnOperation, AlterTableOperation, Expr, SourceChange, TableConstraint,
    visit_expressions,
};
use std::ops::ControlFlow;

/// Changes that are made together.
pub(super) enum Step<'a> {
    One(&'a AlterTableOperation),
    /// ALTER COLUMN … TYPE, of any number of columns.
    Types(Vec<&'a AlterTableOperation>),
}

/// The changes in the order in which they are made.
pub(super) fn steps(changes: &[AlterTableOperation]) -> Vec<Step<'_>> {
    let mut ordered: Vec<&AlterTableOperation> = changes.iter().collect();

    // The sort is stable: changes of one pass stay in the order of the statement.
    ordered.sort_by_key(|change| pass(change, changes));

    let mut steps = Vec::with_capacity(ordered.len());
    for change in ordered {
        match (change, steps.last_mut()) {
            (AlterTableOperation::SetType(_), Some(Step::Types(types))) => types.push(change),
            (AlterTableOperation::SetType(_), _) => steps.push(Step::Types(vec![change])),
            _ => steps.push(Step::One(change)),
        }
    }
    steps
}

fn pass(operation: &AlterTableOperation, all: &[AlterTableOperation]) -> u8 {
    use AlterColumnOperation as Change;
    use AlterTableOperation as Op;
    match operation {
        // A USING of the same statement may still read the column.
        Op::DropColumn { column_name, .. }
            if usings(all).any(|using| reads_column(using, &column_name.value)) =>
        {
            2
        }
        Op::DropColumn { .. } => 0,
        Op::Source { change: SourceChange::AlterIdentity { .. }, .. } => 8,
        Op::Source { change: SourceChange::SetExpression(_), .. } => 4,
        Op::Source { .. } => 0,
        Op::SetType(_) => 1,
        Op::DropConstraint { .. } => 0,
        Op::AlterColumn { op, .. } => match op {
            Change::DropDefault | Change::DropNotNull => 0,
            // `ALTER a SET NOT NULL, ADD COLUMN a int` works, since new columns come first.
            Change::SetNotNull => 5,
            _ => 7,
        },
        // New columns come before constraints, which may name them.
        Op::AddColumn { .. } => 3,
        Op::AddConstraint { constraint: TableConstraint::NotNull(_), .. } => 5,
        Op::AddConstraint { .. } => 6,
        _ => 8,
    }
}

/// The expressions of USING.
fn usings(changes: &[AlterTableOperation]) -> impl Iterator<Item = &Expr> {
    changes.iter().filter_map(|change| match change {
        AlterTableOperation::SetType(change) => change.using.as_ref(),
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
