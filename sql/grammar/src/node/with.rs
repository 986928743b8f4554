//! SEARCH and CYCLE of recursive WITH queries, kept among the settings of the query.

use super::name_in;
use sqlparser::ast::{DictionaryField, Expr, Ident, Query, Setting};

/// `SEARCH … SET order` behind a recursive WITH query.
#[derive(Clone, Debug, PartialEq)]
pub struct Search {
    /// DEPTH FIRST, else BREADTH FIRST.
    pub depth_first: bool,
    /// Columns that order the rows of one level.
    pub by: Vec<Ident>,
    /// The new column to sort by.
    pub column: Ident,
}

/// `CYCLE … SET mark [TO value DEFAULT value] USING path` behind a recursive WITH query.
#[derive(Clone, Debug, PartialEq)]
pub struct Cycle {
    /// Columns that are equal where a row comes again.
    pub columns: Vec<Ident>,
    /// The new column that marks such rows.
    pub mark: Ident,
    /// Its value there, and elsewhere.
    pub values: Option<(Expr, Expr)>,
    /// The new column with the way that led to a row.
    pub path: Ident,
}

const SEARCH: &str = "SEARCH";
const CYCLE: &str = "CYCLE";

fn names(names: &[Ident]) -> Expr {
    Expr::Tuple(names.iter().cloned().map(Expr::Identifier).collect())
}

fn names_in(expr: &Expr) -> Vec<Ident> {
    match expr {
        Expr::Tuple(names) => names.iter().filter_map(name_in).collect(),
        _ => Vec::new(),
    }
}

fn field(key: &str, value: Expr) -> DictionaryField {
    DictionaryField { key: Ident::new(key), value: Box::new(value) }
}

pub(crate) fn add_search(query: &mut Query, search: &Search) {
    let order = field(if search.depth_first { "DEPTH" } else { "BREADTH" }, names(&search.by));
    let column = field("SET", Expr::Identifier(search.column.clone()));
    add_clause(query, SEARCH, vec![order, column]);
}

pub(crate) fn add_cycle(query: &mut Query, cycle: &Cycle) {
    let mut fields = vec![
        field("CYCLE", names(&cycle.columns)),
        field("SET", Expr::Identifier(cycle.mark.clone())),
        field("USING", Expr::Identifier(cycle.path.clone())),
    ];

    // Without TO and DEFAULT the mark is true or false.
    if let Some((to, default)) = &cycle.values {
        fields.extend([field("TO", to.clone()), field("DEFAULT", default.clone())]);
    }
    add_clause(query, CYCLE, fields);
}

fn add_clause(query: &mut Query, name: &str, fields: Vec<DictionaryField>) {
    let setting = Setting { key: Ident::new(name), value: Expr::Dictionary(fields) };
    query.settings.get_or_insert_default().push(setting);
}

/// SEARCH and CYCLE of a WITH query.
pub fn search_and_cycle(query: &Query) -> (Option<Search>, Option<Cycle>) {
    // The fields stand in the order in which `add_search` and `add_cycle` write them.
    let search = clause_fields(query, SEARCH).and_then(search_in);
    let cycle = clause_fields(query, CYCLE).and_then(cycle_in);
    (search, cycle)
}

fn clause_fields<'q>(query: &'q Query, name: &str) -> Option<&'q [DictionaryField]> {
    // SETTINGS is a clause of another database, so only these two clauses are kept there.
    let setting = query.settings.iter().flatten().find(|setting| setting.key.value == name)?;
    let Expr::Dictionary(fields) = &setting.value else { return None };
    Some(fields)
}

fn search_in(fields: &[DictionaryField]) -> Option<Search> {
    let [by, column] = fields else { return None };
    let depth_first = by.key.value == "DEPTH";
    Some(Search { depth_first, by: names_in(&by.value), column: column_in(column) })
}

fn cycle_in(fields: &[DictionaryField]) -> Option<Cycle> {
    let [columns, mark, path, values @ ..] = fields else { return None };
    let values = match values {
        [to, default] => Some((to.value.as_ref().clone(), default.value.as_ref().clone())),
        _ => None,
    };
    let columns = names_in(&columns.value);
    Some(Cycle { columns, mark: column_in(mark), values, path: column_in(path) })
}

fn column_in(field: &DictionaryField) -> Ident {
    name_in(&field.value).unwrap_or_else(|| Ident::new(""))
}
