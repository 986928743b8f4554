//! In which order the changes of one ALTER TABLE are made: what goes first, then new types, new columns and new
//! constraints, as in PostgreSQL.

use super::constraints::remove_redundant;
use grammar::ast::{
    AlterColumnOperation, AlterTableOperation, ColumnDef, ColumnOption, Expr, SourceChange,
    TableConstraint, visit_expressions,
};
use std::ops::ControlFlow;

/// Changes that are made together.
pub(super) enum Step<'a> {
    One(&'a AlterTableOperation),
    /// ALTER COLUMN … TYPE, of any number of columns.
    Types(Vec<&'a AlterTableOperation>),
    /// ADD CONSTRAINT for one that stands beside a new column. It is skipped with that column.
    OfColumn(&'a ColumnDef, Box<AlterTableOperation>),
}

/// The changes in the order in which they are made.
pub(super) fn steps(changes: &[AlterTableOperation]) -> Vec<Step<'_>> {
    let columns = changes.iter().filter_map(|change| match change {
        AlterTableOperation::AddColumn { column_def, .. } => Some(column_def),
        _ => None,
    });
    let mut ordered: Vec<Step<'_>> = columns.flat_map(constraints_of).collect();
    ordered.extend(changes.iter().map(Step::One));

    // The sort is stable: changes of one pass stay in the order of the statement.
    ordered.sort_by_key(|step| match step {
        Step::One(change) => pass(change, changes),
        Step::OfColumn(_, change) => pass(change, changes),
        Step::Types(_) => 0,
    });

    let mut steps = Vec::with_capacity(ordered.len());
    for step in ordered {
        match (step, steps.last_mut()) {
            (Step::One(change @ AlterTableOperation::SetType(_)), last) => match last {
                Some(Step::Types(types)) => types.push(change),
                _ => steps.push(Step::Types(vec![change])),
            },
            (step, _) => steps.push(step),
        }
    }
    steps
}

fn constraints_of(column: &ColumnDef) -> impl Iterator<Item = Step<'_>> {
    let constraints = column.options.iter().filter_map(|option| match option {
        ColumnOption::Constraint(constraint) => Some(constraint.clone()),
        _ => None,
    });
    let mut constraints = constraints.collect();
    remove_redundant(&mut constraints);

    constraints.into_iter().map(move |constraint| {
        let add = AlterTableOperation::AddConstraint { constraint, not_valid: false };
        Step::OfColumn(column, Box::new(add))
    })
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
        Op::Source { change: SourceChange::AlterIdentity { .. }, .. } => 10,
        Op::Source { change: SourceChange::SetExpression(_), .. } => 4,
        Op::Source { .. } => 0,
        Op::SetType(_) => 1,
        Op::DropConstraint { .. } => 0,
        Op::AlterColumn { op, .. } => match op {
            Change::DropDefault | Change::DropNotNull => 0,
            // `ALTER a SET NOT NULL, ADD COLUMN a int` works, since new columns come first.
            Change::SetNotNull => 5,
            _ => 8,
        },
        // New columns come before constraints, which may name them.
        Op::AddColumn { .. } => 3,
        Op::AddConstraint { constraint, .. } => match constraint {
            TableConstraint::NotNull(_) => 5,
            TableConstraint::UsingIndex(_) => 6,
            // A foreign key may refer to a key that the statement adds later.
            TableConstraint::Check(_) | TableConstraint::ForeignKey(_) => 9,
            _ => 7,
        },
        _ => 10,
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
