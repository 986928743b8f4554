//! Conditions that the catalog keeps as queries: those of rules and of policies.

use crate::Binder;
use crate::query::Clause;
use crate::scope::{Item, Scope};
use grammar::ast::{Select, SetExpr, Statement};
use plan::expr::Expr;
use schema::{Condition, Oid};
use types::{SqlError, SqlResult};

impl Binder<'_> {
    /// Binds a condition. `acts_for`: the role whose privileges count for what it reads. `rows`: what it can
    /// see, given its query. `word`: how errors call it.
    pub(crate) fn kept_condition(
        &mut self,
        (condition, word): (&Condition, &str),
        acts_for: Option<Oid>,
        rows: impl FnOnce(&mut Binder<'_>, &Select) -> SqlResult<Vec<Item>>,
    ) -> SqlResult<Expr> {
        let malformed = || SqlError::internal("a condition of the catalog is none");

        // It is kept as `SELECT FROM t WHERE condition`.
        let Statement::Query(query) = grammar::parse_statement(&condition.query)? else {
            return Err(malformed());
        };
        let SetExpr::Select(select) = *query.body else { return Err(malformed()) };
        let selection = select.selection.as_ref().ok_or_else(malformed)?;

        // Its names mean what they meant when it was made.
        let catalog = self.context.catalog.with_search_path(&condition.search_path);
        let context = self.context.for_text(&condition.query, catalog.as_ref());

        self.inside(&context, |inner| {
            inner.sources = &condition.sources;
            inner.accesses.get_mut().acts_for = acts_for;
            let scope = Scope::of(rows(inner, &select)?);
            inner.push_level(Clause::Where);
            inner.condition(selection, word, &scope)
        })
    }
}
