//! MERGE.

use super::{assign, overriding, returning, update};
use crate::ast::{Merge, MergeAction, MergeClause, MergeClauseKind, MergeInsert, TokenSpan};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Merge> {
    let keyword = TokenSpan(parser.next_token().span);
    parser.need("into")?;
    let table = update::target(parser)?;
    parser.need("using")?;
    let source = query::joined(parser)?;

    parser.need("on")?;
    let on = Box::new(parser.parse_expr()?);
    let mut clauses = Vec::new();
    while parser.is_ahead(0, "when") {
        clauses.push(clause(parser)?);
    }

    // There has to be at least one WHEN.
    if clauses.is_empty() {
        return parser.unexpected();
    }
    Ok(Merge { keyword, table, source, on, clauses, returning: returning(parser)? })
}

/// `WHEN [NOT] MATCHED [BY SOURCE | BY TARGET] [AND condition] THEN action`.
fn clause(parser: &mut Parser<'_>) -> Parsed<MergeClause> {
    parser.need("when")?;

    let kinds = [
        ("not matched by source", MergeClauseKind::NotMatchedBySource),
        ("not matched by target", MergeClauseKind::NotMatchedByTarget),
        ("not matched", MergeClauseKind::NotMatchedByTarget),
        ("matched", MergeClauseKind::Matched),
    ];
    let clause_kind = parser.need_one(&kinds)?;
    let predicate = parser.clause("and", Parser::parse_expr)?;
    parser.need("then")?;
    let action = action(parser, clause_kind)?;
    Ok(MergeClause { clause_kind, predicate, action })
}

fn action(parser: &mut Parser<'_>, kind: MergeClauseKind) -> Parsed<MergeAction> {
    let keyword = TokenSpan(parser.next_span());
    if parser.take("do nothing") {
        return Ok(MergeAction::DoNothing);
    }

    // Without a row of the target there is only INSERT.
    match kind == MergeClauseKind::NotMatchedByTarget {
        false if parser.take("update set") => assign::assignments(parser).map(MergeAction::Update),
        false if parser.take("delete") => Ok(MergeAction::Delete),
        true if parser.take("insert") => insert(parser, keyword),
        _ => parser.unexpected(),
    }
}

/// `[(columns)] [OVERRIDING …] VALUES (…)` or `DEFAULT VALUES`.
fn insert(parser: &mut Parser<'_>, keyword: TokenSpan) -> Parsed<MergeAction> {
    let columns = parser.optional_list(assign::target)?;
    let overriding = overriding(parser);

    let values = if parser.take("default values") {
        None
    } else {
        parser.need("values")?;
        Some(query::values(parser)?)
    };
    Ok(MergeAction::Insert(MergeInsert { keyword, columns, overriding, values }))
}
