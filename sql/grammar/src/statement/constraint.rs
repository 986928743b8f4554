//! Constraints of tables, and what stands behind constraints of all kinds: when they are checked, and for which
//! rows they hold.

use super::{foreign_key, view::options};
use crate::ignored;
use crate::lookahead::Lookahead;
use crate::node;
use crate::phrases::Phrases;
use crate::utility::Checked;
use crate::words::{Parsed, Words, is_word};
use sqlparser::ast::{
    ColumnOption, ConstraintCharacteristics, DeferrableInitial, Expr, Ident, IndexColumn,
    KeyOrIndexDisplay, NullsDistinctOption, OrderByExpr, OrderByOptions, PrimaryKeyConstraint,
    TableConstraint, UniqueConstraint,
};
use sqlparser::parser::Parser;

/// A constraint of a table, if one is next; true for NOT VALID.
pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<(TableConstraint, bool)>> {
    let constraint = match is_key(parser, 0) {
        true => Some(key(parser)?),
        false => parser.parse_optional_table_constraint()?,
    };
    let Some(mut constraint) = constraint else { return Ok(None) };
    let not_valid = finish(parser, &mut constraint)?;
    Ok(Some((constraint, not_valid)))
}

/// Reads what stands behind a constraint; true for NOT VALID.
pub(super) fn finish(parser: &mut Parser<'_>, constraint: &mut TableConstraint) -> Parsed<bool> {
    foreign_key::finish(parser, constraint)?;
    if !matches!(constraint, TableConstraint::PrimaryKey(_) | TableConstraint::Unique(_)) {
        step_back(parser);
    }

    let (kind, allowed) = allowed(constraint);
    let Marks { checked: (is_deferrable, is_deferred), not_valid, no_inherit } =
        marks(parser, kind, allowed)?;
    let initially = is_deferred.then_some(DeferrableInitial::Deferred);
    let said = ConstraintCharacteristics { deferrable: Some(true), initially, enforced: None };
    let said = is_deferrable.then_some(said);
    match constraint {
        TableConstraint::Check(check) => check.no_inherit = no_inherit,
        TableConstraint::ForeignKey(key) => key.characteristics = said,
        TableConstraint::PrimaryKey(key) => key.characteristics = said,
        TableConstraint::Unique(key) => key.characteristics = said,
        TableConstraint::Exclude(exclude) => exclude.characteristics = said,
        TableConstraint::PrimaryKeyUsingIndex(key) | TableConstraint::UniqueUsingIndex(key) => {
            key.characteristics = said;
        }
        _ => {}
    }
    Ok(not_valid)
}

/// What is said of a constraint as a whole.
pub(crate) struct Marks {
    /// DEFERRABLE and INITIALLY DEFERRED.
    pub checked: (bool, bool),
    pub not_valid: bool,
    pub no_inherit: bool,
}

/// Reads it. `kind`: the name of such constraints in messages. `allowed`: what they can be marked with.
pub(crate) fn marks(parser: &mut Parser<'_>, kind: &str, allowed: &[&str]) -> Parsed<Marks> {
    // They come in any order.
    let (mut checked, mut not_valid, mut no_inherit) = (Checked::default(), false, false);
    loop {
        match parser.take_one(&[("not valid", true), ("no inherit", false)]) {
            Some(true) => not_valid = true,
            Some(false) => no_inherit = true,
            None if checked.take(parser)? => {}
            None => break,
        }
    }

    let checked = checked.settled();
    let said = [(checked.0, "DEFERRABLE"), (not_valid, "NOT VALID"), (no_inherit, "NO INHERIT")];
    match said.iter().find(|(is_set, mark)| *is_set && !allowed.contains(mark)) {
        Some((_, mark)) => {
            parser.not_supported(&format!("{kind} constraints cannot be marked {mark}"))
        }
        None => Ok(Marks { checked, not_valid, no_inherit }),
    }
}

/// The name of a kind of constraints in messages, and what they can be marked with.
fn allowed(constraint: &TableConstraint) -> (&'static str, &'static [&'static str]) {
    match constraint {
        TableConstraint::Check(_) => ("CHECK", &["NOT VALID", "NO INHERIT"]),
        TableConstraint::ForeignKey(_) => ("FOREIGN KEY", &["DEFERRABLE", "NOT VALID"]),
        TableConstraint::PrimaryKey(_) | TableConstraint::PrimaryKeyUsingIndex(_) => {
            ("PRIMARY KEY", &["DEFERRABLE"])
        }
        TableConstraint::Exclude(_) => ("EXCLUDE", &["DEFERRABLE"]),
        _ => ("UNIQUE", &["DEFERRABLE"]),
    }
}

/// `sqlparser` has read some of the words, each once. All of them are read again.
fn step_back(parser: &mut Parser<'_>) {
    let words = ["not", "deferrable", "initially", "deferred", "immediate", "valid"];
    let others = ["no", "inherit", "enforced"];
    while let Some(at) = parser.index().checked_sub(1)
        && words.iter().chain(&others).any(|word| is_word(&parser.token_at(at).token, word))
    {
        parser.prev_token();
    }
}

/// Whether PRIMARY KEY or UNIQUE with a list of columns stands so many places ahead.
pub(super) fn is_key(parser: &Parser<'_>, places: usize) -> bool {
    // `CONSTRAINT name` may stand in front.
    let at = if parser.is_ahead(places, "constraint") { places + 2 } else { places };
    let is_primary = parser.are_ahead(at, "primary key");
    let behind = if is_primary { at + 2 } else { at + 1 };
    (is_primary || parser.is_ahead(at, "unique")) && !parser.is_ahead(behind, "using")
}

/// `[CONSTRAINT name] UNIQUE (a, b) INCLUDE (c) WITH (fillfactor = 70) USING INDEX TABLESPACE place`
fn key(parser: &mut Parser<'_>) -> Parsed<TableConstraint> {
    let name = parser.clause("constraint", Words::name)?;
    key_body(parser, name, true)
}

/// `PRIMARY KEY WITH (fillfactor = 70)` beside a column, if that is next. `sqlparser` reads keys without parameters.
pub(super) fn column_key(parser: &mut Parser<'_>) -> Parsed<Option<ColumnOption>> {
    let starts = [
        "primary key with",
        "unique with",
        "unique nulls distinct with",
        "unique nulls not distinct with",
    ];
    if !starts.iter().any(|start| parser.are_ahead(0, start)) {
        return Ok(None);
    }

    let mut key = key_body(parser, None, false)?;
    finish(parser, &mut key)?;
    Ok(match key {
        TableConstraint::PrimaryKey(key) => Some(ColumnOption::PrimaryKey(key)),
        TableConstraint::Unique(key) => Some(ColumnOption::Unique(key)),
        _ => None,
    })
}

fn key_body(
    parser: &mut Parser<'_>,
    name: Option<Ident>,
    has_columns: bool,
) -> Parsed<TableConstraint> {
    let is_primary = parser.take("primary key");
    let nulls_distinct = match is_primary {
        true => NullsDistinctOption::None,
        false => unique_nulls(parser)?,
    };

    let names = if has_columns { parser.name_list()? } else { Vec::new() };
    let columns = names.into_iter().map(column).collect();
    let include = if parser.take("include") { parser.name_list()? } else { Vec::new() };
    let with = if parser.take("with") { options(parser)? } else { Vec::new() };
    let index_options = node::key_options(&with);

    // There is no choice of where the index lies.
    if parser.take("using index tablespace") {
        ignored::tablespace(parser)?;
    }

    let (index_name, index_type, characteristics) = (None, None, None);
    Ok(match is_primary {
        true => TableConstraint::PrimaryKey(PrimaryKeyConstraint {
            name,
            index_name,
            index_type,
            columns,
            include,
            index_options,
            characteristics,
        }),
        false => TableConstraint::Unique(UniqueConstraint {
            name,
            index_name,
            index_type_display: KeyOrIndexDisplay::None,
            index_type,
            columns,
            include,
            index_options,
            characteristics,
            nulls_distinct,
        }),
    })
}

/// `UNIQUE NULLS NOT DISTINCT`
fn unique_nulls(parser: &mut Parser<'_>) -> Parsed<NullsDistinctOption> {
    parser.need("unique")?;
    let choices = [
        ("nulls not distinct", NullsDistinctOption::NotDistinct),
        ("nulls distinct", NullsDistinctOption::Distinct),
    ];
    Ok(parser.take_one(&choices).unwrap_or(NullsDistinctOption::None))
}

fn column(name: Ident) -> IndexColumn {
    let options = OrderByOptions { sort: None, nulls_first: None };
    let column = OrderByExpr { expr: Expr::Identifier(name), options, with_fill: None };
    IndexColumn { column, operator_class: None }
}
