//! Columns of an expression are replaced by what computes them.
//!
//! Of `x * x` over `x * x` over `x * x` … comes an expression that doubles with each level. So callers ask first how
//! large it would be.

use super::expr::{ColId, Expr, ExprKind};
use std::collections::BTreeMap;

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
