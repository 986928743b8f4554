//! Prints INSERT, UPDATE, DELETE and MERGE.

use super::{clause, commas, list, separated};
use crate::ast::{
    Assignment, AssignmentTarget, ColumnTarget, ConflictElement, ConflictTarget, Delete, Dml,
    DoUpdate, Expr, Insert, InsertOverriding, Merge, MergeAction, MergeClause, MergeClauseKind,
    OnConflict, OnConflictAction, Returning, Update,
};
use std::fmt::{self, Display, Formatter};

impl Display for Returning {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let old = self.old.iter().map(|alias| format!("OLD AS {alias}"));
        let new = self.new.iter().map(|alias| format!("NEW AS {alias}"));
        let aliases: Vec<String> = old.chain(new).collect();
        write!(f, "RETURNING{} {}", list(" WITH (", &aliases, ")"), commas(&self.items))
    }
}

/// What an INSERT has in common with that of MERGE.
fn inserted(
    f: &mut Formatter<'_>,
    columns: &[ColumnTarget],
    overriding: Option<InsertOverriding>,
    rows: Option<impl Display>,
) -> fmt::Result {
    write!(f, "{}{}", list(" (", columns, ")"), clause(" OVERRIDING ", &overriding))?;
    match rows {
        Some(rows) => write!(f, " {rows}"),
        None => f.write_str(" DEFAULT VALUES"),
    }
}

impl Display for Dml {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Insert(insert) => insert.fmt(f),
            Self::Update(update) => update.fmt(f),
            Self::Delete(delete) => delete.fmt(f),
            Self::Merge(merge) => merge.fmt(f),
        }
    }
}

impl Display for Insert {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "INSERT INTO {}{}", self.table, clause(" AS ", &self.table_alias))?;
        inserted(f, &self.columns, self.overriding, self.source.as_ref())?;
        clause(" ", &self.on_conflict).fmt(f)?;
        clause(" ", &self.returning).fmt(f)
    }
}

impl Display for InsertOverriding {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::System => "SYSTEM VALUE",
            Self::User => "USER VALUE",
        })
    }
}

impl Display for ColumnTarget {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.column, separated(&self.indirection, ""))
    }
}

impl Display for OnConflict {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "ON CONFLICT{} DO ", clause(" ", &self.conflict_target))?;
        match &self.action {
            OnConflictAction::DoNothing => f.write_str("NOTHING"),
            OnConflictAction::DoUpdate(DoUpdate { assignments, selection }) => {
                write!(f, "UPDATE SET {}{}", commas(assignments), clause(" WHERE ", selection))
            }
        }
    }
}

impl Display for ConflictTarget {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Index { elements, predicate } => {
                write!(f, "({}){}", commas(elements), clause(" WHERE ", predicate))
            }
            Self::OnConstraint(name) => write!(f, "ON CONSTRAINT {name}"),
        }
    }
}

impl Display for ConflictElement {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.expr {
            bare @ (Expr::Identifier(_) | Expr::Subquery(_)) => bare.fmt(f)?,
            other => write!(f, "({other})")?,
        }
        write!(f, "{}{}", clause(" COLLATE ", &self.collation), clause(" ", &self.operator_class))
    }
}

impl Display for Assignment {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.target {
            AssignmentTarget::ColumnName(column) => write!(f, "{column} = {}", self.value),
            AssignmentTarget::Tuple(columns) => write!(f, "({}) = {}", commas(columns), self.value),
        }
    }
}

impl Display for Update {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "UPDATE {} SET {}", self.table, commas(&self.assignments))?;
        write!(f, "{}{}", list(" FROM ", &self.from, ""), clause(" WHERE ", &self.selection))?;
        clause(" ", &self.returning).fmt(f)
    }
}

impl Display for Delete {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "DELETE FROM {}{}", self.table, list(" USING ", &self.using, ""))?;
        clause(" WHERE ", &self.selection).fmt(f)?;
        clause(" ", &self.returning).fmt(f)
    }
}

impl Display for Merge {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { keyword: _, table, source, on, clauses, returning } = self;
        write!(f, "MERGE INTO {table} USING {source} ON {on} {}", separated(clauses, " "))?;
        clause(" ", returning).fmt(f)
    }
}

impl Display for MergeClause {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "WHEN {}{} THEN ", self.clause_kind, clause(" AND ", &self.predicate))?;
        match &self.action {
            MergeAction::Insert(insert) => {
                f.write_str("INSERT")?;
                inserted(f, &insert.columns, insert.overriding, insert.values.as_ref())
            }
            MergeAction::Update(assignments) => write!(f, "UPDATE SET {}", commas(assignments)),
            MergeAction::Delete => f.write_str("DELETE"),
            MergeAction::DoNothing => f.write_str("DO NOTHING"),
        }
    }
}

impl Display for MergeClauseKind {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Matched => "MATCHED",
            Self::NotMatchedByTarget => "NOT MATCHED",
            Self::NotMatchedBySource => "NOT MATCHED BY SOURCE",
        })
    }
}
