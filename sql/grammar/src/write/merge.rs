//! MERGE.

use super::{assign, overriding, update};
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
    Ok(Merge { keyword, table, source, on, clauses })
}

/// `WHEN [NOT] MATCHED [AND condition] THEN action`.
fn clause(parser: &mut Parser<'_>) -> Parsed<MergeClause> {
    parser.need("when")?;

    // PostgreSQL 15 has no `NOT MATCHED BY SOURCE`.
    let kinds =
        [("not matched", MergeClauseKind::NotMatched), ("matched", MergeClauseKind::Matched)];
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

    // Rows that match are changed or deleted. For the others there is only INSERT.
    match kind {
        MergeClauseKind::Matched if parser.take("update set") => {
            assign::assignments(parser).map(MergeAction::Update)
        }
        MergeClauseKind::Matched if parser.take("delete") => Ok(MergeAction::Delete),
        MergeClauseKind::NotMatched if parser.take("insert") => insert(parser, keyword),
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
