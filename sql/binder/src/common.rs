//! The common type of UNION branches, CASE results, IN lists, arrays and the like.

use crate::Binder;
use crate::coerce::{can_coerce, category, is_preferred};
use crate::resolve::UserCasts;
use grammar::ast::Span;
use plan::expr::Expr;
use types::cast::CastContext::Implicit;
use types::{Oid, SqlError, SqlResult, SqlType, oid, sqlstate};

/// A type as it takes part in the choice: a domain is what it is declared over.
pub(crate) fn plain(ty: Oid) -> Oid {
    types::plain_type(SqlType::new(ty)).oid
}

/// PostgreSQL's choice among several types; `None` when two of them cannot be reconciled (which).
pub(crate) fn common_type(types: &[Oid]) -> Result<Oid, (Oid, Oid)> {
    common_type_by(types, &|from, to| can_coerce(from, to, Implicit))
}

/// The same, given which types become others implicitly.
fn common_type_by(types: &[Oid], casts: UserCasts<'_>) -> Result<Oid, (Oid, Oid)> {
    let mut known = types.iter().copied().filter(|&t| t != oid::UNKNOWN);
    let Some(mut chosen) = known.next() else { return Ok(oid::TEXT) };
    if known.clone().all(|next| next == chosen) {
        // A domain stays only where everything is of it. A literal without a type is not.
        return Ok(if types.contains(&oid::UNKNOWN) { plain(chosen) } else { chosen });
    }
    // A domain goes together with others as what it is declared over.
    chosen = plain(chosen);
    for next in known.map(plain) {
        if next == chosen {
            continue;
        }
        if category(next) != category(chosen) {
            return Err((chosen, next));
        }

        if gives_way(chosen, next, casts) {
            chosen = next;
        }
    }
    Ok(chosen)
}

fn gives_way(chosen: Oid, next: Oid, casts: UserCasts<'_>) -> bool {
    // A type gives way to another one that all its values can become, unless it is the
    // preferred type of its category.
    !is_preferred(chosen) && casts(chosen, next) && !casts(next, chosen)
}

/// The modifier that the common type of these expressions has.
fn common_typmod(exprs: &[&Expr], chosen: Oid) -> i32 {
    // A modifier survives when all agree on it.
    let Some(first) = exprs.first() else { return -1 };
    let agrees = |e: &&Expr| e.ty.oid == chosen && e.ty.typmod == first.ty.typmod;
    if exprs.iter().all(agrees) { first.ty.typmod } else { -1 }
}

impl Binder<'_> {
    /// The common type of expressions, with the error PostgreSQL gives for `what`.
    pub fn common_of(&self, exprs: &[&Expr], what: &str) -> SqlResult<SqlType> {
        let types: Vec<Oid> = exprs.iter().map(|e| e.ty.oid).collect();
        let mut chosen = common_type(&types).map_err(|(a, b)| mismatch(what, a, b))?;

        // Casts of users count second, so that a stored definition keeps its types.
        if !types.iter().all(|own| can_coerce(*own, chosen, Implicit)) {
            let casts =
                |from, to| can_coerce(from, to, Implicit) || self.casts_implicitly(plain(from), to);
            chosen = common_type_by(&types, &casts).unwrap_or(chosen);
            if let Some(&bad) = types.iter().find(|own| !casts(**own, chosen)) {
                return Err(mismatch_conversion(what, bad, chosen));
            }
        }
        Ok(SqlType { oid: chosen, typmod: common_typmod(exprs, chosen) })
    }

    /// Brings expressions to their common type.
    pub fn unify(&mut self, exprs: Vec<Expr>, what: &str) -> SqlResult<(Vec<Expr>, SqlType)> {
        self.unify_placed(exprs, &[], what)
    }

    /// The same, for expressions that stand at known places.
    pub fn unify_placed(
        &mut self,
        exprs: Vec<Expr>,
        places: &[Span],
        what: &str,
    ) -> SqlResult<(Vec<Expr>, SqlType)> {
        let all: Vec<&Expr> = exprs.iter().collect();
        let ty = self.common_of(&all, what).map_err(|error| {
            // The first that does not go together with those in front of it.
            let first = (1..=all.len()).find(|n| self.common_of(&all[..*n], what).is_err());
            match first.and_then(|n| places.get(n - 1)) {
                Some(span) => self.place(error, *span),
                None => error,
            }
        })?;
        let exprs =
            exprs.into_iter().map(|e| self.implicit(e, ty)).collect::<Result<Vec<_>, _>>()?;
        Ok((exprs, ty))
    }
}

pub(crate) fn mismatch(what: &str, a: Oid, b: Oid) -> SqlError {
    let (a, b) = (types::sql_name(a), types::sql_name(b));
    SqlError::new(
        sqlstate::DATATYPE_MISMATCH,
        format!("{what} types {a} and {b} cannot be matched"),
    )
}

fn mismatch_conversion(what: &str, from: Oid, to: Oid) -> SqlError {
    let (from, to) = (types::sql_name(from), types::sql_name(to));
    SqlError::new(sqlstate::CANNOT_COERCE, format!("{what} could not convert type {from} to {to}"))
}
