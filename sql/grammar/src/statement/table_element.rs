//! What stands in the parentheses of CREATE TABLE: columns, constraints, and LIKE.

use super::alter_table::identity_options;
use super::constraint;
use crate::ignored;
use crate::node;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{
    BinaryOperator, ColumnDef, ColumnOption, ColumnOptionDef, CreateTable, DataType, Expr,
    GeneratedAs, UnaryOperator,
};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// `(a int, LIKE other, CHECK (a > 0))`.
pub(super) fn elements(parser: &mut Parser<'_>, create: &mut CreateTable) -> Parsed<()> {
    parser.expect_token(&Token::LParen)?;

    // `CREATE TABLE t ()` has no columns.
    if parser.consume_token(&Token::RParen) {
        return Ok(());
    }
    parser.list(|parser| {
        if parser.take("like") {
            let source = parser.qualified_name()?;
            node::add_like(create, &source, inclusions(parser)?);
        } else if let Some((constraint, _)) = constraint::read(parser)? {
            // The table is empty: every row satisfies a constraint that is NOT VALID.
            create.constraints.push(constraint);
        } else {
            // A reserved word is no name.
            parser.name()?;
            parser.prev_token();
            let column = parser.parse_column_def()?;
            check_marks(parser, column.options.last().map(|last| &last.option))?;
            if column.options.iter().any(|option| needs_parentheses(&option.option)) {
                return parser.unexpected();
            }
            create.columns.push(column);
        }
        Ok(())
    })?;
    parser.expect_token(&Token::RParen)?;
    Ok(())
}

/// DEFERRABLE and its kin stand once, behind a key. `sqlparser` stops in front of others.
fn check_marks(parser: &mut Parser<'_>, last: Option<&ColumnOption>) -> Parsed<()> {
    let at = parser.index();
    let marks = [
        ("deferrable", ("DEFERRABLE", "DEFERRABLE/NOT DEFERRABLE")),
        ("not deferrable", ("NOT DEFERRABLE", "DEFERRABLE/NOT DEFERRABLE")),
        ("initially deferred", ("INITIALLY DEFERRED", "INITIALLY IMMEDIATE/DEFERRED")),
        ("initially immediate", ("INITIALLY IMMEDIATE", "INITIALLY IMMEDIATE/DEFERRED")),
    ];
    let Some((mark, pair)) = parser.take_one(&marks) else { return Ok(()) };
    let is_key = matches!(
        last,
        Some(ColumnOption::Unique(_) | ColumnOption::PrimaryKey(_) | ColumnOption::ForeignKey(_))
    );
    match is_key {
        true => parser.refuse(at, &format!("multiple {pair} clauses not allowed")),
        false => parser.refuse(at, &format!("misplaced {mark} clause")),
    }
}

/// A default whose end would not be clear: `DEFAULT 1 IN (1, 2)`.
fn needs_parentheses(option: &ColumnOption) -> bool {
    let ColumnOption::Default(default) = option else { return false };

    // PostgreSQL refuses these here: in `DEFAULT a NOT NULL` the last words belong to the column.
    matches!(
        default,
        Expr::In { .. }
            | Expr::Between { .. }
            | Expr::Like { .. }
            | Expr::ILike { .. }
            | Expr::SimilarTo { .. }
            | Expr::IsNull(_)
            | Expr::IsNotNull(_)
            | Expr::UnaryOp { op: UnaryOperator::Not, .. }
            | Expr::BinaryOp { op: BinaryOperator::And | BinaryOperator::Or, .. }
    )
}

/// `(a WITH OPTIONS NOT NULL, UNIQUE (b))`: the columns come from the type.
pub(super) fn typed_elements(parser: &mut Parser<'_>, create: &mut CreateTable) -> Parsed<()> {
    if !parser.consume_token(&Token::LParen) {
        return Ok(());
    }
    parser.list(|parser| {
        if let Some((constraint, _)) = constraint::read(parser)? {
            create.constraints.push(constraint);
            return Ok(());
        }

        let name = parser.name()?;

        // These words mean nothing: `a NOT NULL` is the same.
        parser.take("with options");

        let mut options = Vec::new();
        loop {
            let name = parser.clause("constraint", Words::name)?;
            match parser.parse_optional_column_option()? {
                Some(option) => options.push(ColumnOptionDef { name, option }),
                // CONSTRAINT and a name need an option behind them.
                None if name.is_some() => return parser.unexpected(),
                None => break,
            }
        }

        create.columns.push(ColumnDef { name, data_type: DataType::Unspecified, options });
        Ok(())
    })?;
    parser.expect_token(&Token::RParen)?;
    Ok(())
}

/// An identity with the options of its sequence. How a column's values are stored is skipped, for
/// nothing depends on it here: the next option follows.
pub(crate) fn column_option(parser: &mut Parser<'_>) -> Parsed<Option<Option<ColumnOption>>> {
    ignored::check_column_option(parser);
    if let Some(key) = constraint::column_key(parser)? {
        return Ok(Some(Some(key)));
    }

    let kinds = [
        ("generated always as identity", GeneratedAs::Always),
        ("generated by default as identity", GeneratedAs::ByDefault),
    ];
    if let Some(generated_as) = parser.take_one(&kinds) {
        return Ok(Some(Some(ColumnOption::Generated {
            generated_as,
            sequence_options: Some(identity_options(parser)?),
            generation_expr: None,
            generation_expr_mode: None,
            generated_keyword: true,
        })));
    }

    // `sqlparser` reads all other options.
    if parser.take("compression") {
        ignored::check_name(parser, "compression method", &["default", "pglz", "lz4"]);
    } else if parser.take("using index tablespace") {
        ignored::check_name(parser, "tablespace", &["pg_default"]);
    } else {
        return Ok(None);
    }
    parser.label()?;
    parser.parse_optional_column_option().map(Some)
}

/// `INCLUDING ALL EXCLUDING INDEXES`: what is taken over.
fn inclusions(parser: &mut Parser<'_>) -> Parsed<Vec<&'static str>> {
    const KINDS: &[&str] = &[
        "comments",
        "compression",
        "constraints",
        "defaults",
        "generated",
        "identity",
        "indexes",
        "statistics",
        "storage",
    ];

    let mut included: Vec<&'static str> = Vec::new();
    while let Some(adds) = parser.take_one(&[("including", true), ("excluding", false)]) {
        let kinds: Vec<&'static str> = match parser.take("all") {
            true => KINDS.to_vec(),
            false => match KINDS.iter().find(|kind| parser.take(kind)) {
                Some(kind) => vec![*kind],
                None => return parser.unexpected(),
            },
        };

        // The last word about a kind counts.
        included.retain(|kind| !kinds.contains(kind));
        if adds {
            included.extend(kinds);
        }
    }
    Ok(included)
}
