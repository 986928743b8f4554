//! Which tests of a condition an index can find rows for, and how many rows these are.

use super::restrictions::{column_of, is_known};
use crate::plan::expr::{Callee, ColId, Expr, ExprKind, turned};
use crate::plan::physical::{SearchFor, SearchTest};
use crate::plan::rel::Get;
use catalog::descriptor::Index;
use catalog::search_keys::class;
use std::collections::BTreeSet;
use types::gin::trigram::MEASURES;
use types::gin::{self, Search};
use types::{Datum, SqlType};

pub(super) struct Finder<'a> {
    pub(super) get: &'a Get,
    pub(super) own: &'a BTreeSet<ColId>,
    pub(super) indexes: Vec<&'a Index>,
}

impl Finder<'_> {
    /// What indexes are asked for, if they help with a condition.
    pub(super) fn test(&self, part: &Expr) -> Option<SearchFor> {
        match &part.kind {
            // Each side has to help: the rows of the others would be missing.
            ExprKind::Or(arms) => {
                arms.iter().map(|arm| self.test(arm)).collect::<Option<_>>().map(SearchFor::Any)
            }
            ExprKind::And(parts) => {
                let tests: Vec<_> = parts.iter().filter_map(|part| self.test(part)).collect();
                (!tests.is_empty()).then_some(SearchFor::All(tests))
            }
            // Functions of users that are strict become such an expression.
            ExprKind::Case { whens, otherwise: Some(otherwise) } => {
                let only_otherwise = whens.iter().all(|(_, value)| value.is_null_const());
                if only_otherwise { self.test(otherwise) } else { None }
            }
            ExprKind::AnyAll { op, arg, array, all: false } => {
                let in_column = match op.symbol {
                    "=" => self.leaf(array, gin::ELEMENT, vec![(**arg).clone()]),
                    _ => None,
                };
                in_column.or_else(|| self.any_of(arg, op.symbol, &listed(array)?))
            }
            ExprKind::InList { eq, arg, list, negated: false } => self.any_of(arg, eq.symbol, list),
            ExprKind::Call(Callee::Operator(op), args) => {
                let [left, right] = args.as_slice() else { return None };
                if matches!(op.symbol, ">=" | ">")
                    && let Some(test) = self.measure(left, right)
                {
                    return Some(test);
                }
                self.leaf(left, op.symbol, vec![right.clone()])
                    .or_else(|| self.leaf(right, turned_search(op.symbol)?, vec![left.clone()]))
            }
            _ => None,
        }
    }

    fn any_of(&self, column: &Expr, operator: &'static str, values: &[Expr]) -> Option<SearchFor> {
        if values.len() > LISTED_MAX {
            return None;
        }
        let tests = values.iter().map(|value| self.leaf(column, operator, vec![value.clone()]));
        tests.collect::<Option<_>>().map(SearchFor::Any)
    }

    /// `similarity(column, 'text') >= share`, which the operators of `pg_trgm` stand for.
    fn measure(&self, call: &Expr, share: &Expr) -> Option<SearchFor> {
        let ExprKind::Call(Callee::Function(function), args) = &call.kind else { return None };
        let name = MEASURES.iter().find(|name| **name == function.name)?;
        let [first, second] = args.as_slice() else { return None };
        // Only the first measure is the same from both sides; the others look for the first text in
        // the second one.
        let in_first = match *name == MEASURES[0] {
            true => self.leaf(first, name, vec![second.clone(), share.clone()]),
            false => None,
        };
        in_first.or_else(|| self.leaf(second, name, vec![first.clone(), share.clone()]))
    }

    fn leaf(
        &self,
        column: &Expr,
        operator: &'static str,
        operands: Vec<Expr>,
    ) -> Option<SearchFor> {
        let id = searched(column).filter(|id| self.own.contains(id))?;
        let column = self.get.table_column(id)?.id;

        // The search runs before the scan, so its operands must be known by then.
        if !operands.iter().all(|operand| is_known(operand, self.own)) {
            return None;
        }

        let table = &self.get.table;
        let place = |index: &&Index| {
            let places = index.columns.iter().enumerate().filter(|(_, own)| own.column == column);
            let mut places = places.map(|(place, _)| (place, class(table, index, place)));
            let (place, found) = places.find(|(_, found)| {
                found
                    .as_ref()
                    .is_ok_and(|(class, ty)| class.finds(operator, ty.oid, operands[0].ty.oid))
            })?;
            let (class, ty) = found.ok()?;
            // A search that finds everything is worse than none.
            let helps = match constants(&operands) {
                Some(values) => class.search(operator, &values, ty) != Search::Everything,
                None => true,
            };
            helps.then_some((index.id, index.class(place), place))
        };

        // The keys of this class say where in a document a value stands, so they are the rarest.
        let places = self.indexes.iter().filter_map(place);
        let (index, _, place) = places.max_by_key(|(_, class, _)| *class == gin::JSONB_PATH_OPS)?;
        Some(SearchFor::Test(SearchTest { index, place, operator, operands }))
    }
}

/// Longer lists in conditions are not searched for one by one.
const LISTED_MAX: usize = 100;

/// The elements of an array that is written out.
fn listed(array: &Expr) -> Option<Vec<Expr>> {
    match &array.kind {
        ExprKind::Const(Datum::Array(array)) => {
            let ty = SqlType::new(array.element_oid);
            let value = |value: &Datum| Expr::new(ExprKind::Const(value.clone()), ty);
            Some(array.values.iter().map(value).collect())
        }
        ExprKind::Array(values, false) => Some(values.clone()),
        _ => None,
    }
}

/// The values of constants that are not NULL.
fn constants(operands: &[Expr]) -> Option<Vec<Datum>> {
    let value = |operand: &Expr| operand.as_const().filter(|_| !operand.is_null_const()).cloned();
    operands.iter().map(value).collect()
}

/// A column, or one behind a cast that changes no value.
fn searched(expr: &Expr) -> Option<ColId> {
    let element = |ty: SqlType| types::element_of(types::base_oid(ty.oid)).map(types::base_oid);
    match &expr.kind {
        // `varchar[]` to `text[]`
        ExprKind::Cast { arg, .. } if expr.ty.typmod < 0 && element(expr.ty).is_some() => {
            let is_same = match (element(arg.ty), element(expr.ty)) {
                (Some(from), Some(to)) => {
                    super::restrictions::is_same_string(from, to) || from == to
                }
                _ => false,
            };
            if is_same { searched(arg) } else { None }
        }
        _ => column_of(expr),
    }
}

/// The operator for operands that have changed places.
fn turned_search(operator: &'static str) -> Option<&'static str> {
    match operator {
        "@>" => Some("<@"),
        "<@" => Some("@>"),
        // These mean the same with their operands in either order.
        "&&" | "@@" | "@@@" => Some(operator),
        _ => turned(operator),
    }
}
