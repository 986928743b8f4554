//! Prints queries.

use super::{clause, commas, either, list, when};
use crate::ast::{
    Cte, Cycle, Distinct, Expr, FunctionTable, GroupingElement, Join, JoinConstraint, JoinKind,
    LockClause, NonBlock, Query, RowSource, Sample, Search, Select, SelectInto, SelectItem,
    SetExpr, SetOperator, TableAlias, TableAliasColumnDef, TableFactor, TableRef, TableWithJoins,
    Values, ValuesRow, With,
};
use crate::depth::with_stack;
use std::fmt::{self, Display, Formatter};

/// ROLLUP or CUBE.
fn grouping_lists(f: &mut Formatter<'_>, keyword: &str, lists: &[Vec<Expr>]) -> fmt::Result {
    write!(f, "{keyword} (")?;
    for (at, items) in lists.iter().enumerate() {
        f.write_str(when(at > 0, ", "))?;
        match items.as_slice() {
            [one] if !matches!(one, Expr::Nested(_) | Expr::Row { .. }) => one.fmt(f)?,
            _ => write!(f, "({})", commas(items))?,
        }
    }
    f.write_str(")")
}

impl Display for Query {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { with, body, order_by, limit, with_ties, offset, locks } = self;
        with_stack(|| list("", with.as_slice(), " ").fmt(f))?;
        write!(f, "{body}{}", list(" ORDER BY ", order_by, ""))?;

        let offset = clause(" OFFSET ", offset);
        match with_ties {
            true => write!(f, "{offset} FETCH FIRST{} ROWS WITH TIES", clause(" ", limit))?,
            false => write!(f, "{}{offset}", clause(" LIMIT ", limit))?,
        }
        locks.iter().try_for_each(|lock| write!(f, " {lock}"))
    }
}

impl Display for LockClause {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { strength, of, nonblock } = self;
        write!(f, "{}{}{}", strength.name(), list(" OF ", of, ""), clause(" ", nonblock))
    }
}

impl Display for NonBlock {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Nowait => "NOWAIT",
            Self::SkipLocked => "SKIP LOCKED",
        })
    }
}

impl Display for With {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "WITH {}{}", when(self.recursive, "RECURSIVE "), commas(&self.cte_tables))
    }
}

impl Display for Cte {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { alias, materialized, query, search, cycle } = self;
        let materialized = either(*materialized, "MATERIALIZED ", "NOT MATERIALIZED ");
        write!(f, "{alias} AS {materialized}({query}){}{}", clause(" ", search), clause(" ", cycle))
    }
}

impl Display for Search {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let order = if self.depth_first { "DEPTH" } else { "BREADTH" };
        write!(f, "SEARCH {order} FIRST BY {} SET {}", commas(&self.by), self.column)
    }
}

impl Display for Cycle {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "CYCLE {} SET {}", commas(&self.columns), self.mark)?;
        if let Some((to, default)) = &self.values {
            write!(f, " TO {to} DEFAULT {default}")?;
        }
        write!(f, " USING {}", self.path)
    }
}

impl Display for SetExpr {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        with_stack(|| match self {
            Self::Select(select) => select.fmt(f),
            Self::Query(query) => write!(f, "({query})"),
            Self::SetOperation { left, op, all, right } => {
                operand(f, left, op.precedence())?;
                write!(f, " {op} {}", when(*all, "ALL "))?;
                operand(f, right, op.precedence() + 1)
            }
            Self::Values(values) => values.fmt(f),
            Self::Dml(dml) => dml.fmt(f),
        })
    }
}

/// A side of a set operation; in parentheses if it binds less strongly than it has to.
fn operand(f: &mut Formatter<'_>, side: &SetExpr, precedence: u8) -> fmt::Result {
    match side {
        SetExpr::SetOperation { op, .. } if op.precedence() < precedence => write!(f, "({side})"),
        _ => side.fmt(f),
    }
}

impl Display for SetOperator {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Union => "UNION",
            Self::Except => "EXCEPT",
            Self::Intersect => "INTERSECT",
        })
    }
}

impl Display for Values {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "VALUES {}", commas(&self.rows))
    }
}

impl Display for ValuesRow {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "({})", commas(&self.content))
    }
}

impl Display for Select {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "SELECT{}{}", clause(" ", &self.distinct), list(" ", &self.projection, ""))?;
        clause(" INTO ", &self.into).fmt(f)?;
        list(" FROM ", &self.from, "").fmt(f)?;
        clause(" WHERE ", &self.selection).fmt(f)?;

        let group_by = if self.group_distinct { " GROUP BY DISTINCT " } else { " GROUP BY " };
        list(group_by, &self.group_by, "").fmt(f)?;
        clause(" HAVING ", &self.having).fmt(f)?;
        list(" WINDOW ", &self.named_window, "").fmt(f)
    }
}

impl Display for Distinct {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Distinct => f.write_str("DISTINCT"),
            Self::On(keys) => write!(f, "DISTINCT ON ({})", commas(keys)),
        }
    }
}

impl Display for SelectItem {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnnamedExpr(expr) => expr.fmt(f),
            Self::ExprWithAlias { expr, alias } => write!(f, "{expr} AS {alias}"),
            Self::QualifiedWildcard(name, _) => write!(f, "{name}.*"),
            Self::Wildcard(_) => f.write_str("*"),
        }
    }
}

impl Display for SelectInto {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { temporary, unlogged, name } = self;
        write!(f, "{}{}TABLE {name}", when(*temporary, "TEMPORARY "), when(*unlogged, "UNLOGGED "))
    }
}

impl Display for GroupingElement {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        with_stack(|| match self {
            Self::Expr(expr) => expr.fmt(f),
            Self::Empty => f.write_str("()"),
            Self::Rollup(lists) => grouping_lists(f, "ROLLUP", lists),
            Self::Cube(lists) => grouping_lists(f, "CUBE", lists),
            Self::Sets(sets) => write!(f, "GROUPING SETS ({})", commas(sets)),
        })
    }
}

impl Display for TableWithJoins {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.relation.fmt(f)?;
        self.joins.iter().try_for_each(|join| write!(f, " {join}"))
    }
}

impl Display for Join {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { kind, relation, constraint } = self;
        match constraint {
            JoinConstraint::On(condition) => write!(f, "{kind} JOIN {relation} ON {condition}"),
            JoinConstraint::Using { columns, alias } => write!(
                f,
                "{kind} JOIN {relation} USING({}){}",
                commas(columns),
                clause(" AS ", alias)
            ),
            JoinConstraint::Natural => write!(f, "NATURAL {kind} JOIN {relation}"),
            JoinConstraint::None => write!(f, "CROSS JOIN {relation}"),
        }
    }
}

impl Display for JoinKind {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Inner => "INNER",
            Self::Left => "LEFT",
            Self::Right => "RIGHT",
            Self::Full => "FULL",
        })
    }
}

impl Display for TableFactor {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        with_stack(|| match self {
            Self::Table { table, sample } => write!(f, "{table}{}", clause(" ", sample)),
            Self::Derived { lateral, subquery, alias } => {
                write!(f, "{}({subquery}){}", when(*lateral, "LATERAL "), clause(" AS ", alias))
            }
            Self::Function(table) => table.fmt(f),
            Self::XmlTable(table) => table.to_call().fmt(f),
            Self::JsonTable(table) => table.fmt(f),
            Self::NestedJoin { table_with_joins, alias } => {
                write!(f, "({table_with_joins}){}", clause(" AS ", alias))
            }
        })
    }
}

impl Display for TableRef {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}{}", when(self.only, "ONLY "), self.name, clause(" AS ", &self.alias))
    }
}

impl Display for Sample {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "TABLESAMPLE {} ({})", self.method, commas(&self.arguments))?;
        list(" REPEATABLE (", self.seed.as_slice(), ")").fmt(f)
    }
}

impl Display for FunctionTable {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { start: _, lateral, rows_from, functions, with_ordinality, alias } = self;
        f.write_str(when(*lateral, "LATERAL "))?;
        list(when(*rows_from, "ROWS FROM ("), functions, when(*rows_from, ")")).fmt(f)?;
        write!(f, "{}{}", when(*with_ordinality, " WITH ORDINALITY"), clause(" AS ", alias))
    }
}

impl Display for RowSource {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.call, list(" AS (", &self.columns, ")"))
    }
}

impl Display for TableAlias {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.name, list(" (", &self.columns, ")"))
    }
}

impl Display for TableAliasColumnDef {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { name, data_type, collation } = self;
        write!(f, "{name}{}{}", clause(" ", data_type), clause(" COLLATE ", collation))
    }
}
