//! COLLATE, and which collation an expression has.
//!
//! A collation changes no comparison, as all texts are compared by their bytes; only `COLLATION FOR (…)` tells it.
//! Where a statement asks for it, each COLLATE stays in its expression as a call that gives its argument. The rules
//! for operators and functions are PostgreSQL's: a written collation wins, then one that a column has, then the
//! default.

use super::operator::place_at;
use crate::Binder;
use crate::deparse::tree::Form;
use crate::errors::undefined_collation;
use crate::make::{function_call, oid_constant};
use crate::scope::Scope;
use crate::syntax::{first_ident, folded_parts, last_name};
use functions::COLLATED;
use plan::catalog_view::Relation;
use plan::expr::{Callee, ColId, Expr, ExprKind, SubqueryKind};
use sqlparser::ast::{self, Spanned};
use types::{Datum, Oid, SqlError, SqlResult, SqlType, oid, sqlstate};

/// The collations that there are, as `COLLATION FOR` prints them.
const COLLATIONS: [(&str, Oid, &str); 4] = [
    ("default", DEFAULT, "\"default\""),
    ("C", 950, "\"C\""),
    ("POSIX", 951, "\"POSIX\""),
    ("ucs_basic", 962, "ucs_basic"),
];

/// The collation that texts have by themselves.
const DEFAULT: Oid = 100;

/// Where an expression has its collation from. The stronger one of two operands counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    /// It has none.
    Nothing,
    /// A column or a type.
    Implicit,
    /// Two columns with different collations: it has none either.
    Conflict,
    /// COLLATE.
    Written,
}

/// The collation of an expression.
#[derive(Clone, Copy, Debug)]
struct DerivedCollation {
    source: Source,
    collation: Oid,
}

const NOTHING: DerivedCollation = DerivedCollation { source: Source::Nothing, collation: 0 };

impl DerivedCollation {
    fn implicit(collation: Oid) -> DerivedCollation {
        match collation {
            0 => NOTHING,
            _ => DerivedCollation { source: Source::Implicit, collation },
        }
    }

    /// That of two operands together.
    fn with(self, other: DerivedCollation) -> SqlResult<DerivedCollation> {
        let is_same = self.collation == other.collation;
        Ok(match self.source.cmp(&other.source) {
            std::cmp::Ordering::Greater => self,
            std::cmp::Ordering::Less => other,
            _ if is_same => self,
            _ if self.source == Source::Written => return Err(mismatch(self, other)),
            // What a column was given on purpose counts more than the default.
            _ if self.collation == DEFAULT => other,
            _ if other.collation == DEFAULT => self,
            _ => DerivedCollation { source: Source::Conflict, collation: 0 },
        })
    }
}

impl Binder<'_> {
    /// `a COLLATE "C"`.
    pub(super) fn collate(
        &mut self,
        expr: &ast::Expr,
        collation: &ast::ObjectName,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let name = last_name(collation);
        let known = COLLATIONS.iter().find(|(known, ..)| Some(*known) == name.as_deref());
        let Some((name, collation, _)) = known else {
            return Err(self.no_collation(collation));
        };

        let arg = self.expr(expr, scope)?;
        if arg.ty.oid != oid::UNKNOWN && own_collation(arg.ty) == 0 {
            return Err(place_at(not_collatable(arg.ty), self.operator_position(expr.span())));
        }

        // The printer has to know the collation.
        if self.is_recording() {
            let arg = self.decided(arg)?;
            return Ok(self.formed(arg.clone(), || Form::Collate(arg, (*name).to_owned())));
        }
        if !self.asks_collation {
            return Ok(arg);
        }
        let arg = self.decided(arg)?;
        let ty = arg.ty;
        Ok(function_call(&COLLATED, vec![arg, oid_constant(*collation)], ty))
    }

    fn no_collation(&self, collation: &ast::ObjectName) -> SqlError {
        let error = undefined_collation(&folded_parts(collation).join("."));

        // PostgreSQL points at the word COLLATE.
        let first = first_ident(collation);
        let position = first.and_then(|first| self.position_before(first.span, "collate"));
        place_at(error, position)
    }

    /// `COLLATION FOR (a)`.
    pub(super) fn collation_for(&self, arg: &Expr) -> SqlResult<Expr> {
        let is_unknown = arg.ty.oid == oid::UNKNOWN;
        if !is_unknown && own_collation(arg.ty) == 0 {
            return Err(not_collatable(arg.ty));
        }
        let collation = self.derived(arg)?.collation;
        let shown = COLLATIONS.iter().find(|(_, known, _)| *known == collation && !is_unknown);
        let shown = shown.map_or(Datum::Null, |(.., shown)| Datum::Text((*shown).into()));
        Ok(Expr::constant(shown, SqlType::TEXT))
    }

    /// Notes the collation of a column that a query computes.
    pub(crate) fn note_collation<'e>(
        &mut self,
        column: ColId,
        values: impl Iterator<Item = &'e Expr>,
    ) -> SqlResult<()> {
        if !self.asks_collation || own_collation(self.meta(column).ty) == 0 {
            return Ok(());
        }
        let all = self.combined(values)?;
        self.meta_mut(column).collation = Some(all.collation);
        Ok(())
    }

    fn derived(&self, expr: &Expr) -> SqlResult<DerivedCollation> {
        let own = own_collation(expr.ty);
        match &expr.kind {
            ExprKind::Const(_) | ExprKind::Param(_) => return Ok(DerivedCollation::implicit(own)),
            ExprKind::Column(column, _) => return self.collation_of_column(*column, own),
            ExprKind::Call(Callee::Function(function), args)
                if std::ptr::eq(*function, &COLLATED) =>
            {
                if let Some(Expr { kind: ExprKind::Const(Datum::Oid(collation)), .. }) = args.last()
                {
                    return Ok(DerivedCollation { source: Source::Written, collation: *collation });
                }
            }
            ExprKind::Subquery(subquery) => {
                let gives_rows =
                    matches!(subquery.kind, SubqueryKind::Scalar | SubqueryKind::Array);
                return match subquery.columns.first().filter(|_| gives_rows) {
                    Some(column) => self.collation_of_column(*column, own),
                    None => Ok(NOTHING),
                };
            }
            _ => {}
        }

        // `length(a)` has no collation, whatever that of its argument is.
        if own == 0 {
            return Ok(NOTHING);
        }
        let mut operands = Vec::new();
        expr.children(&mut |operand| operands.push(operand));
        self.derived_of_all(operands, own)
    }

    /// That of what is made of these operands: `own` if they have none.
    fn derived_of_all<'e>(
        &self,
        operands: impl IntoIterator<Item = &'e Expr>,
        own: Oid,
    ) -> SqlResult<DerivedCollation> {
        let all = self.combined(operands)?;
        Ok(if all.source == Source::Nothing { DerivedCollation::implicit(own) } else { all })
    }

    /// The collation that these values have together.
    fn combined<'e>(
        &self,
        values: impl IntoIterator<Item = &'e Expr>,
    ) -> SqlResult<DerivedCollation> {
        values.into_iter().try_fold(NOTHING, |all, value| all.with(self.derived(value)?))
    }

    fn collation_of_column(&self, column: ColId, own: Oid) -> SqlResult<DerivedCollation> {
        // Aggregates and their kin have left a column for their result.
        for level in &self.levels {
            if let Some((_, call)) = level.aggregates.iter().find(|(known, _)| *known == column) {
                return self.derived_of_all(&call.args, own);
            }
            if let Some(call) = level.windows.iter().find(|call| call.column == column) {
                return self.derived_of_all(&call.args, own);
            }
            if let Some((_, _, args)) = level.sets.iter().find(|(known, ..)| *known == column) {
                return self.derived_of_all(args, own);
            }
        }

        let meta = self.meta(column);
        if let Some(collation) = meta.collation {
            return Ok(DerivedCollation::implicit(collation));
        }
        let given = meta.origin.and_then(|origin| self.declared_collation(origin)).unwrap_or(0);
        Ok(DerivedCollation::implicit(if given == 0 { own } else { given }))
    }

    /// The collation that a column has in the definition of its table.
    fn declared_collation(&self, (table, number): (Oid, i16)) -> Option<Oid> {
        let Relation::Table(table) = self.context.catalog.relation_by_oid(table)? else {
            return None;
        };
        table.columns.iter().find(|column| column.attnum == number).map(|column| column.collation)
    }
}

/// The collation that values of a type have by themselves; 0 for all that is no text.
fn own_collation(ty: SqlType) -> Oid {
    types::type_by_oid(types::plain_type(ty).oid).map_or(0, |info| info.collation)
}

fn not_collatable(ty: SqlType) -> SqlError {
    let message = format!("collations are not supported by type {}", ty.name());
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

fn mismatch(a: DerivedCollation, b: DerivedCollation) -> SqlError {
    let (a, b) = (name_of(a.collation), name_of(b.collation));
    let message = format!("collation mismatch between explicit collations \"{a}\" and \"{b}\"");
    SqlError::new(sqlstate::COLLATION_MISMATCH, message)
}

fn name_of(collation: Oid) -> &'static str {
    COLLATIONS.iter().find(|(_, known, _)| *known == collation).map_or("", |(name, ..)| name)
}
