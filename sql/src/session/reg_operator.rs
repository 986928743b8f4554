//! Operators by name: what `regoper` and `regoperator` read and print.

use super::quote;
use super::reg_routine::{only, signature};
use super::view::SessionView;
use catalog::{Oid, PG_CATALOG};
use functions::all_operators;

/// An operator of PostgreSQL or of a user.
struct Known {
    oid: Oid,
    schema: Oid,
    symbol: String,
    /// 0 stands for no operand.
    operands: [Oid; 2],
}

impl Known {
    fn built_in(operator: &functions::Operator) -> Known {
        let (symbol, operands) = (operator.symbol.to_owned(), [operator.left, operator.right]);
        Known { oid: operator.oid, schema: PG_CATALOG, symbol, operands }
    }

    fn written(operator: &catalog::Operator) -> Known {
        let (symbol, operands) = (operator.name.clone(), [operator.left, operator.right]);
        Known { oid: operator.oid, schema: operator.schema, symbol, operands }
    }

    /// The symbol, with its schema unless the symbol alone leads to this operator. `found`: where it leads.
    fn name(&self, view: &SessionView, found: Option<Oid>) -> Option<String> {
        if found == Some(self.oid) {
            return Some(self.symbol.clone());
        }
        let schema = view.catalog.schema(self.schema)?;
        Some(format!("{}.{}", quote::identifier(&schema.name), self.symbol))
    }
}

/// An operator by its symbol alone; `None` when there are several.
pub(super) fn by_symbol(view: &SessionView, text: &str) -> Option<Oid> {
    only(in_sight(view, text).iter().map(|known| known.oid))
}

/// An operator by its symbol and operands: `+(integer, integer)`; NONE stands for no operand.
pub(super) fn by_signature(view: &SessionView, text: &str) -> Option<Oid> {
    let (symbol, operands) = signature(view, text)?;
    with_operands(view, symbol, &operands)
}

/// Whether a symbol alone means more than one built-in operator.
pub(super) fn has_several(text: &str) -> bool {
    built_in(text.trim().trim_start_matches("pg_catalog.")).count() > 1
}

/// The symbol of an operator, with its schema where the symbol alone means several.
pub(super) fn name(view: &SessionView, oid: Oid) -> Option<String> {
    let known = by_oid(view, oid)?;
    known.name(view, by_symbol(view, &known.symbol))
}

/// `+(integer,integer)`.
pub(super) fn name_with_operands(view: &SessionView, oid: Oid) -> Option<String> {
    let known = by_oid(view, oid)?;
    let name = known.name(view, with_operands(view, &known.symbol, &known.operands))?;
    let operand = |ty: Oid| if ty == 0 { "NONE".to_owned() } else { types::sql_name(ty) };
    Some(format!("{name}({})", known.operands.map(operand).join(",")))
}

fn with_operands(view: &SessionView, symbol: &str, operands: &[Oid]) -> Option<Oid> {
    let found = in_sight(view, symbol).into_iter().find(|known| known.operands == *operands);
    found.map(|known| known.oid)
}

/// The operators that a symbol with or without a schema may mean, in the order of the search path.
fn in_sight(view: &SessionView, text: &str) -> Vec<Known> {
    // No symbol has a dot in it.
    let (schemas, symbol) = match text.trim().rsplit_once('.') {
        None => (view.path.clone(), text.trim()),
        Some((schema, symbol)) => {
            let names = quote::split_qualified(schema).unwrap_or_default();
            let schema = names.last().and_then(|name| view.schema_oid(name));
            (schema.into_iter().collect(), symbol)
        }
    };

    let mut out = Vec::new();
    for schema in schemas {
        if schema == PG_CATALOG {
            out.extend(built_in(symbol));
        }
        out.extend(view.catalog.operators_named(schema, symbol).map(|found| Known::written(found)));
    }
    out
}

fn built_in(symbol: &str) -> impl Iterator<Item = Known> {
    all_operators().filter(move |op| op.symbol == symbol && op.oid != 0).map(Known::built_in)
}

fn by_oid(view: &SessionView, oid: Oid) -> Option<Known> {
    match view.catalog.get::<catalog::Operator>(oid) {
        Some(found) => Some(Known::written(found)),
        None => all_operators().find(|op| op.oid == oid && oid != 0).map(Known::built_in),
    }
}
