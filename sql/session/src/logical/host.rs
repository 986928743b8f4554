//! What a session gives a decoder: its settings, row filters and temporary files.

use crate::resolve::statement_context::StatementContext;
use crate::resolve::stored::{self, inherited_text};
use crate::state::errors;
use crate::state::session_state::SessionState;
use base::BoxFuture;
use catalog::{CatalogSnapshot, Oid, Table};
use executor::{ExecError, RowExpr};
use functions::{EvalContext, NoEnv};
use replication::DecoderHost;
use spill::ResourceLimits;
use std::collections::btree_map::{BTreeMap, Entry};
use std::sync::Arc;
use txn::Isolation;
use types::{Datum, Settings, SqlResult};

pub(super) struct SessionHost {
    /// Filters are planned without a search path, and names are printed under that of the session.
    view: Arc<StatementContext>,
    names: Arc<StatementContext>,
    /// By table and text.
    filters: BTreeMap<(Oid, String), RowExpr>,
}

impl SessionHost {
    fn settings(&self) -> Settings {
        Settings { names: Some(types::Names(self.names.clone())), ..self.view.shared.settings() }
    }

    pub(super) fn new(shared: Arc<SessionState>) -> SessionHost {
        let catalog = shared.engine.catalog().current();
        let view = Arc::new(StatementContext::new(shared, catalog, Vec::new()));
        SessionHost { names: view.clone(), view, filters: BTreeMap::new() }
    }
}

/// A filter over the columns of `of`, for the rows of `table`, which has them under the same names.
fn plan(
    view: &Arc<StatementContext>,
    table: &Table,
    (of, stored): (&Table, &str),
) -> SqlResult<RowExpr> {
    view.row_expression(table, &inherited_text(stored, of, table)?)
}

impl DecoderHost for SessionHost {
    fn enter(&mut self, catalog: &Arc<CatalogSnapshot>) -> Settings {
        let shared = self.view.shared.clone();
        let path = shared.guc.lock().derived().search_path.clone();
        self.names = Arc::new(StatementContext::new(shared.clone(), catalog.clone(), path));
        self.view = Arc::new(StatementContext::new(shared, catalog.clone(), Vec::new()));
        self.filters.clear();
        self.settings()
    }

    fn passes<'a>(
        &'a mut self,
        table: &'a Table,
        filter: (&'a Table, &'a str),
        row: &'a [Datum],
    ) -> BoxFuture<'a, SqlResult<bool>> {
        Box::pin(async move {
            let expr = match self.filters.entry((table.oid, filter.1.to_owned())) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(place) => place.insert(plan(&self.view, table, filter)?),
            };

            let mut txn = self.view.shared.engine.client().begin(Isolation::ReadCommitted, true);
            match expr.value(row, &mut txn).await {
                Ok(value) => Ok(matches!(value, Datum::Bool(true))),
                Err(ExecError::Sql(error)) => Err(error),
                Err(restart @ ExecError::Restart) => {
                    Err(types::SqlError::internal(restart.to_string()))
                }
                Err(ExecError::Kv(error)) => Err(errors::from_kv(error, &self.view.catalog)),
            }
        })
    }

    fn quoted(&self, name: &str) -> String {
        self.view.quoted(name)
    }

    fn type_name(&self, ty: Oid, modifier: Option<i32>) -> SqlResult<String> {
        let args = [Datum::Oid(ty), modifier.map_or(Datum::Null, Datum::Int4)];
        let name = functions::format_type(&args, &EvalContext::new(&self.settings(), &NoEnv))?;
        Ok(if let Datum::Text(name) = name { name.to_string() } else { String::new() })
    }

    fn expression(&self, table: &Table, text: &str) -> String {
        stored::expression(&self.names, text, Some(table), false)
    }

    fn warn(&mut self, warning: types::SqlError) {
        // Few consumers show what they are told.
        tracing::warn!(warning = warning.message, "a replication slot may pass changes by");
        self.view.shared.notice(warning);
    }

    fn limits(&self) -> ResourceLimits {
        // As in PostgreSQL, `temp_file_limit` does not apply.
        ResourceLimits {
            space: self.view.shared.engine.temp().clone(),
            ..ResourceLimits::default()
        }
    }
}
