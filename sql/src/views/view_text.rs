//! The query of a view as SQL text, with the names that everything has now.

use crate::session::stored::with_style;
use crate::session::view::SessionView;
use catalog::{Oid, View, ViewColumn};
use query::bind::{self, BindContext, CatalogView};
use types::{Settings, SqlResult};

/// Objects of users have OIDs from here on.
const FIRST_OF_USERS: Oid = 16_384;

/// The definition of a view as `pg_get_viewdef` prints it; the text that is kept, if it cannot be read any
/// more. `wrap`: the column behind which outputs go on in a new line.
pub(super) fn view_definition(
    view: &SessionView,
    found: &View,
    is_pretty: bool,
    wrap: usize,
) -> String {
    // The text of PostgreSQL's own views is as it prints it.
    if !is_pretty && found.oid < FIRST_OF_USERS {
        return format!("{};", found.query);
    }
    let text = printed(view, found, is_pretty, wrap);
    format!("{};", text.unwrap_or_else(|_| format!(" {}", found.query)))
}

fn printed(view: &SessionView, found: &View, is_pretty: bool, wrap: usize) -> SqlResult<String> {
    let catalog = view.with_search_path(&found.search_path);
    let settings = Settings::default();
    let context = BindContext {
        sql: &found.query,
        catalog: catalog.as_ref(),
        settings: &settings,
        param_types: &[],
    };
    with_style(view, is_pretty, wrap, |style| bind::print_view(found, &context, style))
}

/// The query of a view in the form of `pg_rewrite.ev_action`, as far as tools read it: PostgREST takes from there
/// which columns of tables a view shows.
pub(super) fn view_action(view: &SessionView, found: &View) -> String {
    // Tools ask about the views of users.
    let origins = match found.oid < FIRST_OF_USERS {
        true => Vec::new(),
        false => origins(view, found).unwrap_or_default(),
    };

    let entry = |(at, (column, (table, attnum))): (usize, (&ViewColumn, &(Oid, i16)))| {
        format!(
            "{{TARGETENTRY :expr <> :resno {} :resname {} :ressortgroupref 0 :resorigtbl {table} \
             :resorigcol {attnum} :resjunk false}}",
            at + 1,
            token(&column.name)
        )
    };

    let entries = found.columns.iter().zip(&origins).enumerate().map(entry);
    // PostgreSQL writes a list without entries as `<>`.
    let targets = match entries.collect::<Vec<_>>().join(" ") {
        none if none.is_empty() => "<>".to_owned(),
        entries => format!("({entries})"),
    };
    format!("({{QUERY :commandType 1 :querySource 0 :canSetTag true :targetList {targets}}})")
}

fn origins(view: &SessionView, found: &View) -> SqlResult<Vec<(Oid, i16)>> {
    let catalog = view.with_search_path(&found.search_path);
    let settings = Settings::default();
    let context = BindContext {
        sql: &found.query,
        catalog: catalog.as_ref(),
        settings: &settings,
        param_types: &[],
    };
    bind::view_origins(found, &context)
}

/// A name as PostgreSQL writes it into such a text.
fn token(name: &str) -> String {
    let mut out = String::with_capacity(name.len());
    let is_first_special = |c: char| matches!(c, '<' | '"' | '0'..='9' | '+' | '-');
    for (at, c) in name.chars().enumerate() {
        let is_special = matches!(c, ' ' | '\n' | '\t' | '(' | ')' | '{' | '}' | '\\');
        if is_special || (at == 0 && is_first_special(c)) {
            out.push('\\');
        }
        out.push(c);
    }
    out
}
