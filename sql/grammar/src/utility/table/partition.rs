//! Partition keys and bounds.

use crate::ast::{Expr, ForValues, PartitionBoundValue, PartitionBy};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::utility::index::unordered_element;
use crate::utility::pieces::NOWHERE;
use crate::words::{Parsed, Words};

/// `RANGE (a, lower(b))`
pub(super) fn key(parser: &mut Parser<'_>) -> Parsed<PartitionBy> {
    Ok(PartitionBy {
        strategy: parser.name()?,
        elements: parser.parenthesized_list(unordered_element)?,
    })
}

/// `FOR VALUES …` or `DEFAULT`.
pub(super) fn bound(parser: &mut Parser<'_>) -> Parsed<ForValues> {
    if parser.take("default") {
        return Ok(ForValues::Default);
    }
    parser.need("for values")?;
    if parser.take("in") {
        return parser.parenthesized_list(Parser::parse_expr).map(ForValues::In);
    }
    if parser.take("with") {
        return hash_bound(parser);
    }

    parser.need("from")?;
    let from = parser.parenthesized_list(range_value)?;
    parser.need("to")?;
    Ok(ForValues::From { from, to: parser.parenthesized_list(range_value)? })
}

fn range_value(parser: &mut Parser<'_>) -> Parsed<PartitionBoundValue> {
    Ok(match parser.parse_expr()? {
        Expr::Identifier(name) if name.folded() == "minvalue" => PartitionBoundValue::MinValue,
        Expr::Identifier(name) if name.folded() == "maxvalue" => PartitionBoundValue::MaxValue,
        value => PartitionBoundValue::Expr(value),
    })
}

/// `(MODULUS 4, REMAINDER 1)`, in either order.
fn hash_bound(parser: &mut Parser<'_>) -> Parsed<ForValues> {
    let (mut modulus, mut remainder) = (None, None);
    parser.parenthesized_list(|parser| {
        let (at, name) = (parser.index(), parser.name()?.folded());
        let said = match name.as_str() {
            "modulus" => &mut modulus,
            "remainder" => &mut remainder,
            _ => {
                let message = format!("unrecognized hash partition bound specification \"{name}\"");
                return parser.refuse(at, &message);
            }
        };
        match said.replace(parser.parse_literal_uint()?) {
            Some(_) => {
                parser.refuse(at, &format!("{name} for hash partition provided more than once"))
            }
            None => Ok(()),
        }
    })?;

    match (modulus, remainder) {
        (Some(modulus), Some(remainder)) => Ok(ForValues::With { modulus, remainder }),
        (None, _) => parser.refuse(NOWHERE, "modulus for hash partition must be specified"),
        (_, None) => parser.refuse(NOWHERE, "remainder for hash partition must be specified"),
    }
}
