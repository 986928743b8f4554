//! Bound expressions and queries as SQL text, with PostgreSQL's layout, parentheses and casts.
//!
//! `pg_get_expr`, `pg_get_viewdef`, `pg_get_constraintdef` and their kin answer with these texts, and
//! schema tools compare them with PostgreSQL's. A plan does not say how a query was written, so the
//! binder records that on demand: [`tree`].
//!
//! ```text
//! CHECK (price > 0 AND name IN ('a', 'b'))
//! ((price > 0) AND (name = ANY (ARRAY['a'::text, 'b'::text])))       without `pretty`
//! price > 0 AND (name = ANY (ARRAY['a'::text, 'b'::text]))           with it
//! ```

mod action;
mod body;
mod call;
mod columns;
pub(crate) mod constant;
pub(crate) mod definition;
mod expr;
mod form;
mod from;
mod json;
mod layout;
mod names;
mod node_tag;
pub(crate) mod record;
pub(crate) mod rule;
mod select;
mod simple;
pub(crate) mod tree;
mod window;
mod xml;

pub(crate) use body::body_statement;

use plan::catalog_view::HostFunction;
use plan::expr::{ColId, Expr};
use rustc_hash::FxHashMap;
use tree::{Action, DeparseInfo, Query};
use types::{Oid, Settings};

/// What the look of a text depends on.
pub struct Style<'a> {
    /// How values are written; `names` are those of objects in `regclass` constants.
    pub settings: &'a Settings,
    /// The name of a relation as it must be written in FROM.
    pub relation: &'a dyn Fn(Oid) -> String,
    /// Whether a function of a user is found without its schema.
    pub is_in_path: &'a dyn Fn(&HostFunction) -> bool,
    /// Whether a function of a user competes with a built-in one for arguments of these types.
    pub is_overloaded: &'a dyn Fn(&functions::postgres::Proc, &[Oid]) -> bool,
    /// The schema of a user's operator for these operands, if it is not found without. The last argument is the
    /// operator's function, where that is known.
    pub operator_schema: &'a dyn Fn(&str, [Oid; 2], Option<Oid>) -> Option<String>,
    /// Leaves out parentheses that the grammar does not need.
    pub is_pretty: bool,
    /// The column behind which lists of outputs go on in a new line; 0: each output has a line.
    pub wrap: usize,
}

/// Writes one text.
struct Printer<'a> {
    style: &'a Style<'a>,
    written: &'a DeparseInfo,
    out: String,
    indent: usize,
    /// What columns are called: the table reference, unless it is left out, and the column.
    columns: FxHashMap<ColId, (Option<String>, String)>,
    /// The names of table references, by their first columns.
    references: FxHashMap<ColId, String>,
    /// The names that stand behind a table reference, by its first column; none if the list is left out.
    lists: FxHashMap<ColId, Vec<String>>,
    /// The same behind the alias of a join, by the alias.
    join_lists: FxHashMap<String, Vec<String>>,
    /// What the columns of a join with an alias are called inside the join.
    inner: FxHashMap<ColId, (Option<String>, String)>,
    /// Names of table references in sight, by query level.
    used: Vec<Vec<String>>,
    /// The quoted names of the WITH queries around, which hide relations.
    cte_names: Vec<String>,
    /// At this depth of queries columns stand without their table.
    bare_level: usize,
    /// The outputs of the query at that depth: their names, and the columns that they simply show.
    bare_outputs: Vec<(String, Option<ColId>)>,
    /// Everything stands in one line.
    is_flat: bool,
}

impl<'a> Printer<'a> {
    fn new(written: &'a DeparseInfo, style: &'a Style<'a>) -> Self {
        Printer {
            style,
            written,
            out: String::new(),
            indent: 0,
            columns: FxHashMap::default(),
            references: FxHashMap::default(),
            lists: FxHashMap::default(),
            join_lists: FxHashMap::default(),
            inner: FxHashMap::default(),
            used: Vec::new(),
            cte_names: Vec::new(),
            bare_level: usize::MAX,
            bare_outputs: Vec::new(),
            is_flat: false,
        }
    }

    /// A printer that has the rows `old` and `new` in sight.
    fn for_rule(columns: RowColumns, written: &'a DeparseInfo, style: &'a Style<'a>) -> Self {
        let mut printer = Printer::new(written, style);
        printer.columns = columns.into_iter().collect();
        printer.used.push(vec!["old".to_owned(), "new".to_owned()]);
        printer
    }
}

/// An expression over the columns of one table, which stand without qualifier but in subqueries.
pub(crate) fn expression(
    expr: &Expr,
    table: Option<&str>,
    columns: &[(ColId, String)],
    written: &DeparseInfo,
    style: &Style<'_>,
) -> String {
    let mut printer = Printer::new(written, style);
    let named = |(id, name): &(ColId, String)| (*id, (table.map(str::to_owned), name.clone()));
    printer.columns = columns.iter().map(named).collect();
    printer.used.push(table.map(str::to_owned).into_iter().collect());
    printer.bare_level = printer.used.len();
    printer.expr(expr, false);
    printer.out
}

/// An expression over columns that stand behind the names of their rows.
pub(crate) fn qualified_expression(
    expr: &Expr,
    columns: Vec<(ColId, (Option<String>, String))>,
    written: &DeparseInfo,
    style: &Style<'_>,
) -> String {
    let mut printer = Printer::new(written, style);
    printer.columns = columns.into_iter().collect();
    printer.expr(expr, false);
    printer.out
}

/// The condition of a query over one table, whose columns stand without qualifier but in subqueries.
pub(crate) fn condition(query: &Query, written: &DeparseInfo, style: &Style<'_>) -> String {
    let mut printer = Printer::new(written, style);
    if let tree::Body::Select(select) = &query.body
        && let Some(filter) = &select.filter
    {
        printer.enter_level(&select.from);
        printer.bare_level = printer.used.len();
        printer.expr(filter, false);
    }
    printer.out
}

/// What columns stand behind the names of their rows.
type RowColumns = Vec<(ColId, (Option<String>, String))>;

/// The condition of a rule over columns of `old` and `new`.
pub(crate) fn rule_condition(
    query: &Query,
    columns: RowColumns,
    written: &DeparseInfo,
    style: &Style<'_>,
) -> String {
    let mut printer = Printer::for_rule(columns, written, style);
    if let tree::Body::Select(select) = &query.body
        && let Some(filter) = &select.filter
    {
        printer.expr(filter, false);
    }
    printer.out
}

/// A statement of a rule.
pub(crate) fn rule_action(
    action: &Action,
    columns: RowColumns,
    written: &DeparseInfo,
    style: &Style<'_>,
) -> String {
    let mut printer = Printer::for_rule(columns, written, style);
    printer.action(action);
    printer.out
}

/// The query of a view; `names` are those of the view's columns.
pub(crate) fn view(
    query: &Query,
    names: &[String],
    written: &DeparseInfo,
    style: &Style<'_>,
) -> String {
    let mut printer = Printer::new(written, style);
    match style.settings.version.is_18() {
        true => printer.unqualify(query, names),
        // PostgreSQL 15 keeps these names for the row that a rule is about.
        false => printer.used.push(vec!["old".to_owned(), "new".to_owned()]),
    }
    printer.query(query, Some(names), true);
    printer.out
}
