//! Constraints of tables, and what stands behind constraints of all kinds.

use crate::ast::{
    CheckConstraint, ConstraintChange, ConstraintUsingIndex, Deferral, ExcludeConstraint,
    ForeignKeyConstraint, Ident, KeyConstraint, KeyMatch, NotNullConstraint, ReferentialAction,
    TableConstraint,
};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::utility::parameter::with_parameters;
use crate::utility::pieces::condition_behind;
use crate::utility::{Checked, index, operator};
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

pub(crate) const ENFORCEMENT: &[(&str, bool)] = &[("enforced", true), ("not enforced", false)];

/// A constraint of a table, if one is next; true for NOT VALID.
pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<(TableConstraint, bool)>> {
    let name = parser.clause("constraint", Words::name)?;

    // A column may be called `exclude`.
    let may_exclude =
        name.is_some() || *parser.ahead(1) == Token::LParen || parser.is_ahead(1, "using");
    let mut constraint = if parser.take("check") {
        let expr = parser.parenthesized(Parser::parse_expr)?;
        TableConstraint::Check(CheckConstraint {
            name,
            expr,
            no_inherit: false,
            is_not_enforced: false,
        })
    } else if parser.take("not null") {
        TableConstraint::NotNull(NotNullConstraint {
            name,
            column: parser.name()?,
            no_inherit: false,
        })
    } else if let Some(columns) = parser.clause("foreign key", period_list)? {
        references(parser, name, columns)?
    } else if may_exclude && parser.take("exclude") {
        exclusion(parser, name)?
    } else if name.is_some() || parser.is_any_ahead(0, &["primary", "unique"]) {
        key(parser, name, None)?
    } else {
        return Ok(None);
    };

    let (kind, allowed) = allowed(&constraint);
    let marks = marks(parser, kind, allowed)?;
    let is_not_enforced = marks.is_enforced == Some(false);
    defer(&mut constraint, marks.deferral);
    match &mut constraint {
        TableConstraint::Check(check) => {
            (check.no_inherit, check.is_not_enforced) = (marks.no_inherit, is_not_enforced)
        }
        TableConstraint::NotNull(not_null) => not_null.no_inherit = marks.no_inherit,
        TableConstraint::ForeignKey(key) => key.is_not_enforced = is_not_enforced,
        _ => {}
    }
    Ok(Some((constraint, marks.not_valid)))
}

/// Says when a constraint is checked.
pub(super) fn defer(constraint: &mut TableConstraint, deferral: Deferral) {
    match constraint {
        TableConstraint::PrimaryKey(key) | TableConstraint::Unique(key) => key.deferral = deferral,
        TableConstraint::UsingIndex(key) => key.deferral = deferral,
        TableConstraint::ForeignKey(key) => key.deferral = deferral,
        TableConstraint::Exclude(exclude) => exclude.deferral = deferral,
        TableConstraint::Check(_) | TableConstraint::NotNull(_) => {}
    }
}

/// What is said of a constraint as a whole.
pub(crate) struct Marks {
    pub deferral: Deferral,
    pub not_valid: bool,
    pub no_inherit: bool,
    is_enforced: Option<bool>,
    checked: Checked,
}

/// What stands behind the name in ALTER CONSTRAINT.
pub(super) fn change(parser: &mut Parser<'_>) -> Parsed<ConstraintChange> {
    if parser.take("inherit") {
        return Ok(ConstraintChange { no_inherit: Some(false), ..ConstraintChange::default() });
    }

    let marks =
        marks(parser, "FOREIGN KEY", &["DEFERRABLE", "ENFORCED", "NOT ENFORCED", "NO INHERIT"])?;
    Ok(ConstraintChange {
        deferral: marks.checked.said(),
        is_enforced: marks.is_enforced,
        no_inherit: marks.no_inherit.then_some(true),
    })
}

/// Reads it. `kind`: the name of such constraints in messages. `allowed`: what they can be marked with.
pub(crate) fn marks(parser: &mut Parser<'_>, kind: &str, allowed: &[&str]) -> Parsed<Marks> {
    // They come in any order.
    let (mut checked, mut not_valid, mut no_inherit) = (Checked::default(), false, false);
    let mut is_enforced = None;
    loop {
        let at = parser.index();
        if let Some(now) = parser.take_one(ENFORCEMENT) {
            if is_enforced.replace(now) == Some(!now) {
                return parser.refuse(at, "conflicting constraint properties");
            }
            continue;
        }
        match parser.take_one(&[("not valid", true), ("no inherit", false)]) {
            Some(true) => not_valid = true,
            Some(false) => no_inherit = true,
            None if checked.take(parser)? => {}
            None => break,
        }
    }

    let deferral = checked.settled();
    let said = [
        (deferral.is_deferrable, "DEFERRABLE"),
        (not_valid, "NOT VALID"),
        (no_inherit, "NO INHERIT"),
        (is_enforced == Some(false), "NOT ENFORCED"),
        (is_enforced == Some(true), "ENFORCED"),
    ];
    match said.iter().find(|(is_set, mark)| *is_set && !allowed.contains(mark)) {
        Some((_, mark)) => {
            parser.not_supported(&format!("{kind} constraints cannot be marked {mark}"))
        }
        None => Ok(Marks { deferral, not_valid, no_inherit, is_enforced, checked }),
    }
}

/// The name of a kind of constraints in messages, and what they can be marked with.
fn allowed(constraint: &TableConstraint) -> (&'static str, &'static [&'static str]) {
    match constraint {
        TableConstraint::Check(_) => {
            ("CHECK", &["NOT VALID", "NO INHERIT", "ENFORCED", "NOT ENFORCED"])
        }
        TableConstraint::NotNull(_) => ("NOT NULL", &["NOT VALID", "NO INHERIT"]),
        TableConstraint::ForeignKey(_) => {
            ("FOREIGN KEY", &["DEFERRABLE", "NOT VALID", "ENFORCED", "NOT ENFORCED"])
        }
        TableConstraint::PrimaryKey(_)
        | TableConstraint::UsingIndex(ConstraintUsingIndex { is_primary: true, .. }) => {
            ("PRIMARY KEY", &["DEFERRABLE"])
        }
        TableConstraint::Exclude(_) => ("EXCLUDE", &["DEFERRABLE"]),
        _ => ("UNIQUE", &["DEFERRABLE"]),
    }
}

/// PRIMARY KEY or UNIQUE. Beside a `column` it has no lists.
pub(super) fn key(
    parser: &mut Parser<'_>,
    name: Option<Ident>,
    column: Option<&Ident>,
) -> Parsed<TableConstraint> {
    let is_primary = parser.need_one(&[("primary key", true), ("unique", false)])?;
    let deferral = Deferral::default();
    if column.is_none() && parser.take("using index") {
        let using = ConstraintUsingIndex { name, is_primary, index_name: parser.name()?, deferral };
        return Ok(TableConstraint::UsingIndex(using));
    }

    let nulls_not_distinct = !is_primary && index::nulls_not_distinct(parser);
    let ((columns, has_period), include) = match column {
        Some(column) => ((vec![column.clone()], false), Vec::new()),
        None => (
            parser.parenthesized(|parser| {
                Ok((parser.list(Words::name)?, parser.take("without overlaps")))
            })?,
            index::include(parser)?,
        ),
    };
    let (options, tablespace) = (with_parameters(parser)?, index_tablespace(parser)?);
    let key = KeyConstraint {
        name,
        columns,
        has_period,
        include,
        nulls_not_distinct,
        options,
        tablespace,
        deferral,
    };
    Ok(if is_primary { TableConstraint::PrimaryKey(key) } else { TableConstraint::Unique(key) })
}

fn index_tablespace(parser: &mut Parser<'_>) -> Parsed<Option<Ident>> {
    parser.clause("using index tablespace", Words::name)
}

/// `USING gist (room WITH =, during WITH &&) WHERE (is_active)`
fn exclusion(parser: &mut Parser<'_>, name: Option<Ident>) -> Parsed<TableConstraint> {
    Ok(TableConstraint::Exclude(ExcludeConstraint {
        name,
        method: parser.clause("using", Words::name)?,
        elements: parser.parenthesized_list(|parser| {
            let element = index::element(parser)?;
            parser.need("with")?;
            Ok((element, operator::qualified(parser)?))
        })?,
        include: index::include(parser)?,
        options: with_parameters(parser)?,
        tablespace: index_tablespace(parser)?,
        predicate: condition_behind(parser, "where")?,
        deferral: Deferral::default(),
    }))
}

/// `(a, b)`; true for `(a, PERIOD b)`.
fn period_list(parser: &mut Parser<'_>) -> Parsed<(Vec<Ident>, bool)> {
    parser.parenthesized(|parser| {
        let (mut columns, mut has_period) = (vec![parser.name()?], false);
        while !has_period && parser.consume_token(&Token::Comma) {
            // A column may be called `period`.
            has_period = matches!(parser.ahead(1), Token::Word(_)) && parser.take("period");
            columns.push(parser.name()?);
        }
        Ok((columns, has_period))
    })
}

/// `REFERENCES t (a) MATCH FULL ON DELETE SET NULL (b)`
pub(super) fn references(
    parser: &mut Parser<'_>,
    name: Option<Ident>,
    (columns, has_period): (Vec<Ident>, bool),
) -> Parsed<TableConstraint> {
    parser.need("references")?;
    let foreign_table = parser.qualified_name()?;
    let (referred_columns, refers_to_period) =
        if *parser.ahead(0) == Token::LParen { period_list(parser)? } else { (Vec::new(), false) };

    let (mut match_kind, mut on_update, mut on_delete) = (None, None, None);
    loop {
        if match_kind.is_none() && parser.take("match") {
            if parser.take("partial") {
                return parser.not_supported("MATCH PARTIAL not yet implemented");
            }
            let kinds = [("simple", KeyMatch::Simple), ("full", KeyMatch::Full)];
            match_kind = Some(parser.need_one(&kinds)?);
        } else if on_update.is_none() && parser.take("on update") {
            on_update = Some(action(parser, false)?.0);
        } else if on_delete.is_none() && parser.take("on delete") {
            on_delete = Some(action(parser, true)?);
        } else {
            break;
        }
    }

    let (on_delete, on_delete_columns) =
        on_delete.unwrap_or((ReferentialAction::NoAction, Vec::new()));
    Ok(TableConstraint::ForeignKey(ForeignKeyConstraint {
        name,
        columns,
        foreign_table,
        referred_columns,
        has_period,
        refers_to_period,
        is_not_enforced: false,
        match_kind: match_kind.unwrap_or(KeyMatch::Simple),
        on_update: on_update.unwrap_or(ReferentialAction::NoAction),
        on_delete,
        on_delete_columns,
        deferral: Deferral::default(),
    }))
}

/// An action, and the columns that it sets if it names any.
fn action(parser: &mut Parser<'_>, is_delete: bool) -> Parsed<(ReferentialAction, Vec<Ident>)> {
    use ReferentialAction::{Cascade, NoAction, Restrict, SetDefault, SetNull};
    if let Some(action) =
        parser.take_one(&[("no action", NoAction), ("restrict", Restrict), ("cascade", Cascade)])
    {
        return Ok((action, Vec::new()));
    }

    let action = parser.need_one(&[("set null", SetNull), ("set default", SetDefault)])?;
    let columns = parser.optional_list(Words::name)?;
    if is_delete || columns.is_empty() {
        return Ok((action, columns));
    }
    let words = if action == SetNull { "SET NULL" } else { "SET DEFAULT" };
    parser.not_supported(&format!(
        "a column list with {words} is only supported for ON DELETE actions"
    ))
}
