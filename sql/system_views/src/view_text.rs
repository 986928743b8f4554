//! The query of a view as SQL text, with the names that everything has now.

use binder::BindContext;
use catalog::{Oid, View, ViewColumn};
use plan::CatalogView;
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::{unprinted, with_style};
use types::{Settings, SqlResult};

/// Objects of users have OIDs from here on.
const FIRST_OF_USERS: Oid = 16_384;

/// The definition of a view as `pg_get_viewdef` prints it; the text that is kept, if it cannot be read any
/// more. `wrap`: the column behind which outputs go on in a new line.
pub(super) fn view_definition(
    view: &StatementContext,
    found: &View,
    is_pretty: bool,
    wrap: usize,
) -> String {
    // The text of PostgreSQL's own views is as it prints it.
    if !is_pretty && found.oid < FIRST_OF_USERS {
        return format!("{};", found.query);
    }
    let text = printed(view, found, is_pretty, wrap);
    format!(
        "{};",
        text.unwrap_or_else(|_| format!(" {}", unprinted(view, &found.query, &found.sources)))
    )
}

fn printed(
    view: &StatementContext,
    found: &View,
    is_pretty: bool,
    wrap: usize,
) -> SqlResult<String> {
    let print = |context: &BindContext<'_>| {
        with_style(view, is_pretty, wrap, |style| binder::print_view(found, context, style))
    };
    with_context(view, &found.query, &found.search_path, print)
}

/// The query of a view in the form of `pg_rewrite.ev_action`, as far as tools read it: PostgREST takes from there
/// which columns of tables a view shows.
pub(super) fn view_action(view: &StatementContext, found: &View) -> String {
    // Tools ask about the views of users.
    let origins = match found.oid < FIRST_OF_USERS {
        true => Vec::new(),
        false => origins(view, found).unwrap_or_default(),
    };

    let columns = found.columns.iter().zip(origins).zip(1..);
    let entries = columns.map(|((column, origin), number)| target_entry(number, column, origin));

    // PostgreSQL writes a list without entries as `<>`.
    let targets = match entries.collect::<Vec<_>>().join(" ") {
        none if none.is_empty() => "<>".to_owned(),
        entries => format!("({entries})"),
    };
    format!("({{QUERY :commandType 1 :querySource 0 :canSetTag true :targetList {targets}}})")
}

/// One output of a view, with the column of a table that it shows.
fn target_entry(number: usize, column: &ViewColumn, (table, attnum): (Oid, i16)) -> String {
    format!(
        "{{TARGETENTRY :expr <> :resno {number} :resname {} :ressortgroupref 0 :resorigtbl {table} \
         :resorigcol {attnum} :resjunk false}}",
        token(&column.name)
    )
}

fn origins(view: &StatementContext, found: &View) -> SqlResult<Vec<(Oid, i16)>> {
    with_context(view, &found.query, &found.search_path, |context| {
        binder::view_origins(found, context)
    })
}

/// The collation of each column, 0 for its type's own. They are not stored, so the query is bound if `is_wanted`.
pub(super) fn collations(view: &StatementContext, found: &View, is_wanted: bool) -> Vec<Oid> {
    let is_text = |column: &ViewColumn| view.effective_collation(0, column.ty.oid) != 0;
    let mut out = Vec::new();
    if is_wanted
        && found.oid >= FIRST_OF_USERS
        && found.columns.iter().any(is_text)
        && let Ok(grammar::ast::Statement::Query(query)) = grammar::parse_statement(&found.query)
        && let Ok(bound) = with_context(view, &found.query, &found.search_path, |context| {
            binder::bind_view(&query, &found.sources, context)
        })
    {
        out.extend(bound.collations.into_iter().map(Option::unwrap_or_default));
    }
    out.resize(found.columns.len(), 0);
    out
}

/// Binds a stored query. Its names mean what they meant under the search path of its making.
pub(super) fn with_context<T>(
    view: &StatementContext,
    sql: &str,
    search_path: &[String],
    bind: impl FnOnce(&BindContext<'_>) -> T,
) -> T {
    let catalog = view.with_search_path(search_path);
    let settings = Settings::default();
    bind(&BindContext::new(sql, catalog.as_ref(), &settings))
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
