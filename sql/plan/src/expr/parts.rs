//! What expressions are made of: their operands, the columns that they read, their subqueries.

use super::{Callee, ColId, Expr, ExprKind, Subquery};
use crate::volatility::is_volatile;
use crate::walk::deep;
use functions::Operator;
use functions::collation::RELABEL;
use std::collections::{BTreeMap, BTreeSet};
use types::{Datum, SqlType, oid};

impl Expr {
    /// The column, if the expression is nothing else.
    pub fn as_column(&self) -> Option<ColId> {
        match self.kind {
            ExprKind::Column(id, _) => Some(id),
            _ => None,
        }
    }

    /// The slot, if the expression is nothing else.
    pub fn as_slot(&self) -> Option<usize> {
        match self.kind {
            ExprKind::Slot(at) => Some(at),
            _ => None,
        }
    }

    /// The value of a constant.
    pub fn as_const(&self) -> Option<&Datum> {
        match &self.kind {
            ExprKind::Const(value) => Some(value),
            _ => None,
        }
    }

    /// The operator and the operands of `left operator right`.
    pub fn as_binary(&self) -> Option<(&'static Operator, &Expr, &Expr)> {
        let ExprKind::Call(Callee::Operator(op), args) = &self.kind else { return None };
        let [left, right] = args.as_slice() else { return None };
        Some((op, left, right))
    }

    /// The same value as another type, which says how it is compared.
    pub fn relabelled(self, ty: SqlType) -> Expr {
        match functions::lookup(RELABEL).first() {
            Some(function) => Expr::new(ExprKind::Call(Callee::Function(function), vec![self]), ty),
            None => self,
        }
    }

    /// The value that [`Expr::relabelled`] was given; any other expression is that itself.
    pub fn without_label(&self) -> &Expr {
        match &self.kind {
            ExprKind::Call(Callee::Function(function), args) if function.name == RELABEL => {
                &args[0]
            }
            _ => self,
        }
    }

    /// The value behind casts that change no bytes, such as from `varchar` to `text`.
    pub fn uncast(&self) -> &Expr {
        let mut expr = self;
        while let ExprKind::Cast { arg, .. } = &expr.kind
            && keeps_bytes(arg.ty, expr.ty)
        {
            expr = arg;
        }
        expr
    }

    /// The operands of `left = right`.
    pub fn as_equality(&self) -> Option<(&Expr, &Expr)> {
        let (op, left, right) = self.as_binary()?;
        (op.symbol == "=").then_some((left, right))
    }

    /// The operands of an AND. Any other condition is its own only part.
    pub fn and_parts(&self) -> &[Expr] {
        match &self.kind {
            ExprKind::And(parts) => parts,
            _ => std::slice::from_ref(self),
        }
    }

    /// True when it may give another value each time: the result shows how often it is evaluated.
    pub fn has_volatile(&self) -> bool {
        self.any(&is_volatile)
    }

    /// True when it reads some of these columns, and no others.
    pub fn reads_only(&self, columns: &BTreeSet<ColId>) -> bool {
        let used = self.columns();
        !used.is_empty() && used.is_subset(columns)
    }

    /// The columns that it names, with their types, as often as it names them.
    pub fn typed_columns(&self) -> Vec<(ColId, SqlType)> {
        let mut out = Vec::new();
        self.visit(&mut |part| out.extend(part.as_column().map(|id| (id, part.ty))));
        out
    }

    /// Calls `f` on its subqueries, operands first. The plans of the subqueries are not entered.
    pub fn subqueries_mut(&mut self, f: &mut dyn FnMut(&mut Subquery)) {
        deep(|| {
            self.children_mut(&mut |child| child.subqueries_mut(f));
            if let ExprKind::Subquery(sub) = &mut self.kind {
                f(sub);
            }
        });
    }
}

/// Casts to `varchar(3)` and to `name` cut. A domain is what it is declared over.
pub fn keeps_bytes(from: SqlType, to: SqlType) -> bool {
    to.typmod < 0
        && match (types::base_oid(from.oid), to.oid) {
            (oid::TEXT | oid::VARCHAR | oid::NAME, oid::TEXT | oid::VARCHAR)
            | (oid::CIDR, oid::INET) => true,
            // The base of an extension's type is its code.
            (base, to) => base == to || types::plain_type(from).oid == to,
        }
}

/// The columns that expressions read.
pub fn read_by<'e>(exprs: impl IntoIterator<Item = &'e Expr>) -> BTreeSet<ColId> {
    let mut columns = BTreeSet::new();
    exprs.into_iter().for_each(|expr| expr.free_columns(&mut columns));
    columns
}

/// Copies of the conjuncts of a condition that may be missing.
pub fn conjuncts_of(condition: Option<&Expr>) -> Vec<Expr> {
    condition.cloned().map(Expr::into_conjuncts).unwrap_or_default()
}

// Small questions about expressions, which many operators ask.

/// The parts of an AND. Any other condition is its own only part.
pub fn and_parts(condition: &Expr) -> &[Expr] {
    match &condition.kind {
        ExprKind::And(parts) => parts,
        _ => std::slice::from_ref(condition),
    }
}

// Columns of an expression are replaced by what computes them.
//
// Of `x * x` over `x * x` over `x * x` … comes an expression that doubles with each level. So callers ask first how
// large it would be.

/// Nodes of the largest expression that is worth making.
pub const NODES_MAX: usize = 10_000;

/// Puts what computes columns in their place.
pub fn replace<'m>(expr: &mut Expr, made: &dyn Fn(ColId) -> Option<&'m Expr>) {
    expr.rewrite(&mut |part| {
        if let Some(with) = part.as_column().and_then(made) {
            *part = with.clone();
        }
    });
}

/// Whether the expression is no larger than [`NODES_MAX`] afterwards, or than it was.
pub fn stays_small<'m>(expr: &Expr, made: &dyn Fn(ColId) -> Option<&'m Expr>) -> bool {
    let nodes = nodes_after(expr, made);
    nodes <= NODES_MAX || nodes <= nodes_after(expr, &|_| None)
}

/// How many nodes it has afterwards.
pub fn nodes_after<'m>(expr: &Expr, made: &dyn Fn(ColId) -> Option<&'m Expr>) -> usize {
    let mut known: BTreeMap<ColId, usize> = BTreeMap::new();
    let mut nodes = 0;
    expr.visit(&mut |part| {
        nodes += match part.kind {
            ExprKind::Column(id, _) => {
                *known.entry(id).or_insert_with(|| made(id).map_or(1, nodes_of))
            }
            _ => 1,
        };
    });
    nodes
}

/// How many nodes it has.
pub fn nodes_of(expr: &Expr) -> usize {
    let mut nodes = 0;
    expr.visit(&mut |_| nodes += 1);
    nodes
}

#[cfg(test)]
mod tests {
    use super::*;
    use types::SqlType;

    #[test]
    fn growth_is_counted_before_it_happens() {
        let column = |id| Expr::column(ColId(id), SqlType::BOOL);
        let both = |id| Expr::new(ExprKind::And(vec![column(id), column(id)]), SqlType::BOOL);
        let (mut expr, with) = (both(0), both(1));
        let made = |id: ColId| (id == ColId(0)).then_some(&with);

        assert_eq!(nodes_after(&expr, &made), 7);
        replace(&mut expr, &made);
        assert_eq!(nodes_of(&expr), 7);
        assert!(stays_small(&expr, &made));

        let parts = vec![column(0); NODES_MAX];
        let large = Expr::new(ExprKind::And(parts), SqlType::BOOL);
        assert!(!stays_small(&large, &made));
        assert!(stays_small(&large, &|_| None), "it was as large before");
    }
}
