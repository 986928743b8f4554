//! `TABLESAMPLE method (argument, …) [REPEATABLE (seed)]`.

use crate::node;
use crate::parts::{argument_expr, plain_argument};
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{
    Expr, FunctionArguments, ObjectName, TableSample, TableSampleKind, TableSampleModifier,
    TableSampleQuantity,
};
use sqlparser::parser::Parser;

/// What TABLESAMPLE says.
pub struct Sample<'a> {
    pub method: &'a ObjectName,
    pub arguments: Vec<&'a Expr>,
    /// The same seed gives the same rows again.
    pub seed: Option<&'a Expr>,
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<TableSampleKind>> {
    if !parser.take("tablesample") {
        return Ok(None);
    }
    let method = parser.qualified_name()?;
    let arguments = parser.parenthesized_list(Parser::parse_expr)?;
    let arguments = arguments.into_iter().map(plain_argument);
    let seed = parser.clause("repeatable", |parser| parser.parenthesized(Parser::parse_expr))?;

    // The tree knows two methods, and seeds that are constants. So the method is a call in place of the
    // percentage, and the seed stands in a clause that PostgreSQL does not have.
    let call = node::call_of(method, node::plain_list(arguments.collect()));
    let value = Expr::Function(call);
    Ok(Some(TableSampleKind::AfterTableAlias(Box::new(TableSample {
        modifier: TableSampleModifier::TableSample,
        name: None,
        quantity: Some(TableSampleQuantity { parenthesized: false, value, unit: None }),
        seed: None,
        bucket: None,
        offset: seed,
    }))))
}

impl<'a> Sample<'a> {
    /// What the grammar has put into the tree.
    pub fn of(sample: &'a TableSampleKind) -> Option<Self> {
        let (TableSampleKind::BeforeTableAlias(sample) | TableSampleKind::AfterTableAlias(sample)) =
            sample;
        let Expr::Function(call) = &sample.quantity.as_ref()?.value else { return None };
        let FunctionArguments::List(list) = &call.args else { return None };
        let arguments = list.args.iter().filter_map(argument_expr).collect();
        Some(Sample { method: &call.name, arguments, seed: sample.offset.as_ref() })
    }
}
