//! Stored expressions and the queries of views, as text.

use super::super::own::query_of;
use super::super::partition_text;
use super::super::view_text::view_definition;
use super::{is_set, oid_of};
use crate::session::stored::expression_text;
use crate::session::view::SessionView;
use catalog::{Oid, Table};
use types::{Datum, oid};

/// Stands between the expressions of a list, which is one value in PostgreSQL's catalog.
pub(in crate::views) const EXPRESSIONS_SEPARATOR: char = '\u{1f}';

/// A stored expression as `pg_get_expr` prints it; the text that is kept, if it cannot be read any more.
pub(crate) fn expression(
    view: &SessionView,
    stored: &str,
    table: Option<&Table>,
    is_pretty: bool,
) -> String {
    let text = expression_text(view, stored, table, is_pretty);
    text.unwrap_or_else(|_| stored.to_owned())
}

/// `pg_get_expr`: stored expressions as text. Some values hold a list, such as the expressions of an index.
pub(super) fn expressions(
    view: &SessionView,
    stored: Option<&Datum>,
    table: Oid,
    is_pretty: bool,
) -> Option<String> {
    let Some(Datum::Text(stored)) = stored else { return None };
    let table = view.catalog.table(table).map(|table| &**table);
    let each = stored.split(EXPRESSIONS_SEPARATOR);
    let each = each.map(|stored| expression(view, stored, table, is_pretty));
    Some(each.collect::<Vec<_>>().join(", "))
}

/// What has to be true for the rows of a partition.
pub(super) fn partition_condition(view: &SessionView, oid: Oid) -> Option<String> {
    let table = view.catalog.table(oid)?;
    let stored = partition_text::stored_condition(&view.catalog, table)?;
    Some(expression(view, &stored, Some(table), false))
}

pub(super) fn view_of(view: &SessionView, args: &[Datum]) -> Option<String> {
    // `pg_get_viewdef('v')` names the view, `pg_get_viewdef(16400)` has its OID.
    let oid = match args.first()? {
        Datum::Text(name) => {
            use plan::CatalogView;
            view.reg_oid(oid::REGCLASS, name)?
        }
        other => oid_of(Some(other)),
    };
    // With a width it is for people too.
    let (is_pretty, wrap) = match args.get(1) {
        Some(Datum::Int4(wrap)) => (true, usize::try_from(*wrap).unwrap_or(0)),
        other => (is_set(other), 0),
    };

    let found = query_of(view.catalog.object(oid)?)?;
    Some(view_definition(view, &found, is_pretty, wrap))
}
