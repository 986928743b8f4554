//! MERGE.

use super::{assign, overriding, update};
use crate::lookahead::Lookahead;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use crate::{node, query};
use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{
    Merge, MergeAction, MergeClause, MergeClauseKind, MergeInsertExpr, MergeInsertKind,
    MergeUpdateExpr, MergeUpdateKind, TableFactor,
};
use sqlparser::parser::Parser;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Merge> {
    let merge_token = AttachedToken(parser.next_token());
    parser.need("into")?;
    let table = update::target(parser)?.relation;
    parser.need("using")?;
    let source = query::joined(parser)?;
    // The tree has a place for one source, so a join goes into parentheses.
    let source = match source.joins.is_empty() {
        true => source.relation,
        false => TableFactor::NestedJoin { table_with_joins: Box::new(source), alias: None },
    };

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
    Ok(Merge {
        merge_token,
        optimizer_hints: Vec::new(),
        into: true,
        table,
        source,
        on,
        clauses,
        output: None,
    })
}

/// `WHEN [NOT] MATCHED [AND condition] THEN action`.
fn clause(parser: &mut Parser<'_>) -> Parsed<MergeClause> {
    let when_token = AttachedToken(parser.next_token());

    // PostgreSQL 15 has no `NOT MATCHED BY SOURCE`.
    let kinds =
        [("not matched", MergeClauseKind::NotMatched), ("matched", MergeClauseKind::Matched)];
    let clause_kind = parser.need_one(&kinds)?;
    let predicate = parser.clause("and", Parser::parse_expr)?;
    parser.need("then")?;
    let action = action(parser, &clause_kind)?;
    Ok(MergeClause { when_token, clause_kind, predicate, action })
}

fn action(parser: &mut Parser<'_>, kind: &MergeClauseKind) -> Parsed<MergeAction> {
    let token = parser.next_attached();
    if parser.take("do nothing") {
        return Ok(MergeAction::DoNothing { do_token: token.clone(), nothing_token: token });
    }

    // Rows that match are changed or deleted. For the others there is only INSERT.
    match kind {
        MergeClauseKind::Matched if parser.take("update set") => {
            Ok(MergeAction::Update(MergeUpdateExpr {
                update_token: token,
                kind: MergeUpdateKind::Set(assign::assignments(parser)?),
                update_predicate: None,
                delete_predicate: None,
            }))
        }
        MergeClauseKind::Matched if parser.take("delete") => {
            Ok(MergeAction::Delete { delete_token: token })
        }
        MergeClauseKind::NotMatched if parser.take("insert") => insert(parser, token),
        _ => parser.unexpected(),
    }
}

/// `[(columns)] [OVERRIDING …] VALUES (…)` or `DEFAULT VALUES`.
fn insert(parser: &mut Parser<'_>, insert_token: AttachedToken) -> Parsed<MergeAction> {
    let columns = parser.optional_list(assign::target)?;
    let overriding = overriding(parser);

    let kind_token = parser.next_attached();
    let kind = if parser.take("default values") {
        // All columns get their defaults.
        MergeInsertKind::Row
    } else {
        parser.need("values")?;
        MergeInsertKind::Values(query::values(parser)?)
    };

    Ok(MergeAction::Insert(MergeInsertExpr {
        insert_token,
        columns,
        kind_token,
        kind,
        // Other databases have a condition here, PostgreSQL has none.
        insert_predicate: overriding.map(node::overriding),
    }))
}
