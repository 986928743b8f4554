//! UNION ALL of many inputs.

use super::{LogicalPlan, SetOp, SetOpKind};
use crate::expr::{ColId, Expr};
use crate::statement::{ColumnMeta, add_column};

/// An input with the columns that it gives.
pub type Branch = (LogicalPlan, Vec<ColId>);

/// The rows of all branches, under new columns. The tree is balanced: a thousand partitions are ten levels deep.
pub fn append(
    mut branches: Vec<Branch>,
    columns: Vec<ColId>,
    metas: &mut Vec<ColumnMeta>,
) -> LogicalPlan {
    if branches.len() < 2 {
        let Some((rel, from)) = branches.pop() else {
            return LogicalPlan::Values { columns, rows: Vec::new() };
        };
        let values = from.into_iter().map(|id| Expr::column(id, metas[id.0 as usize].ty));
        return LogicalPlan::Project {
            exprs: columns.into_iter().zip(values).collect(),
            input: Box::new(rel),
        };
    }

    let second = branches.split_off(branches.len() / 2);
    union_all(half(branches, metas), half(second, metas), columns)
}

/// The rows of two branches.
pub fn union_all(
    (left, left_columns): Branch,
    (right, right_columns): Branch,
    columns: Vec<ColId>,
) -> LogicalPlan {
    let (kind, left, right) = (SetOpKind::Union, Box::new(left), Box::new(right));
    LogicalPlan::SetOp(SetOp { kind, all: true, columns, left, left_columns, right, right_columns })
}

fn half(mut branches: Vec<Branch>, metas: &mut Vec<ColumnMeta>) -> Branch {
    if branches.len() == 1 {
        return branches.remove(0);
    }

    // Each UNION ALL has columns of its own, named like those of its first branch.
    let copy = |id: &ColId| {
        let (name, ty) = (metas[id.0 as usize].name.clone(), metas[id.0 as usize].ty);
        add_column(metas, &name, ty)
    };
    let columns: Vec<ColId> = branches[0].1.iter().map(copy).collect();
    (append(branches, columns.clone(), metas), columns)
}
