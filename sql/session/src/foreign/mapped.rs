//! The connection of a user mapping. A local transaction has one remote one there, and so one snapshot.
//!
//! Each request ends by moving a savepoint behind itself. So a failure undoes only that request, and a transaction which
//! has handled the error goes on with its snapshot and its other cursors.

use super::connection::{Connection, Outcome};
use super::login::{Login, mapping_of, password_not_asked};
use super::options::{check_handler, is_true};
use crate::resolve::statement_context::StatementContext;
use catalog::{ForeignServer, Oid, UserMapping};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use types::{SqlError, SqlResult, SqlType, sqlstate};

/// The settings make values and names unambiguous. They are local, so that a pooler may stand in between.
const BEGIN: &str = "START TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY; \
    SET LOCAL search_path = pg_catalog; SET LOCAL timezone = 'UTC'; SET LOCAL datestyle = ISO; \
    SET LOCAL intervalstyle = postgres; SET LOCAL extra_float_digits = 3; SAVEPOINT s";

pub(crate) struct Mapped {
    server: Arc<ForeignServer>,
    mapping: Arc<UserMapping>,
    login: Login,
    has_used_password: bool,
    pub(super) has_utf8: bool,
    connection: futures::lock::Mutex<Connection>,
    progress: Mutex<Progress>,
}

#[derive(Default)]
struct Progress {
    is_in_transaction: bool,
    /// How many transactions have ended.
    ended: u64,
    cursors: u64,
    /// Cursors that the next request closes.
    unused: Vec<u64>,
    /// The types of the columns of queries. The locks of the transaction keep them as they are.
    types: BTreeMap<String, Vec<SqlType>>,
}

/// A remote cursor. It is closed when this is dropped.
pub(super) struct Cursor {
    mapped: Arc<Mapped>,
    number: u64,
    transaction: u64,
    is_open: bool,
}

impl Mapped {
    /// The connection by which a role reads from a server, in its transaction.
    pub(super) async fn of(
        view: &StatementContext,
        server: &Arc<ForeignServer>,
        role: Oid,
    ) -> SqlResult<Arc<Mapped>> {
        view.shared.require_gateway()?;
        check_handler(view, server)?;
        let (remotes, mapping) = (&view.shared.remotes, mapping_of(view, server, role)?);
        let login = Login::of_table(view, server, mapping, role)?;
        remotes.has_read.store(true, Ordering::Relaxed);

        let known = {
            let mut all = remotes.mapped.lock();
            all.retain(|_, own| own.is_in_use() || own.is_valid(view));
            all.get(&mapping.oid).cloned()
        };
        if let Some(known) = known {
            // A superuser may have opened the connection of a mapping for PUBLIC.
            if login.needs_password && !known.has_used_password {
                return Err(password_not_asked());
            }
            // The other server may have closed it since the last transaction.
            if known.is_in_use()
                || known.login.options == login.options && known.begin().await.is_ok()
            {
                return Ok(known);
            }
            remotes.mapped.lock().remove(&mapping.oid);
        }

        let connection = login.connect(view).await?;
        let new = Arc::new(Mapped {
            server: server.clone(),
            mapping: mapping.clone(),
            login,
            has_used_password: connection.has_used_password(),
            has_utf8: connection.has_utf8(),
            connection: connection.into(),
            progress: Mutex::default(),
        });
        new.begin().await?;
        remotes.mapped.lock().insert(mapping.oid, new.clone());
        Ok(new)
    }

    async fn begin(&self) -> SqlResult<()> {
        let mut connection = self.connection.lock().await;

        // An interrupted attempt may have begun one.
        if connection.settle().await? != b'I' {
            connection.run("ROLLBACK", |_| false).await?;
        }
        connection.run(BEGIN, |_| false).await?;
        self.progress.lock().is_in_transaction = true;
        Ok(())
    }

    pub(crate) fn is_in_use(&self) -> bool {
        self.progress.lock().is_in_transaction
    }

    /// False once its server or mapping was changed or dropped.
    pub(crate) fn is_valid(&self, view: &StatementContext) -> bool {
        view.catalog.get(self.server.oid) == Some(&self.server)
            && view.catalog.get(self.mapping.oid) == Some(&self.mapping)
    }

    /// Answers whether the connection is kept.
    pub(super) fn end_transaction(&self) -> bool {
        let mut progress = self.progress.lock();
        let Some(mut connection) = self.connection.try_lock() else { return false };
        if !std::mem::take(&mut progress.is_in_transaction) {
            return connection.is_idle();
        }

        progress.ended += 1;
        progress.unused.clear();
        progress.types.clear();
        connection.send_last("COMMIT")
            && self.server.options.get("keep_connections").is_none_or(is_true)
    }

    /// The rows of the last query in a text.
    pub(super) async fn request(&self, sql: &str) -> SqlResult<Outcome> {
        let mut connection = self.connection.lock().await;
        let mut text = String::new();
        if connection.settle().await? == b'E' {
            text += "ROLLBACK TO s; ";
        }

        for number in std::mem::take(&mut self.progress.lock().unused) {
            text += &format!("CLOSE c{number}; ");
        }
        text += &format!("{sql}; RELEASE s; SAVEPOINT s");
        connection.run(&text, |outcome| outcome.columns.is_some()).await
    }

    /// The types that the columns of a query have on the other server.
    pub(super) async fn types_of(&self, query: &str) -> SqlResult<Vec<SqlType>> {
        if let Some(known) = self.progress.lock().types.get(query) {
            return Ok(known.clone());
        }
        let types = self.request(&format!("{query} LIMIT 0")).await?.types;
        self.progress.lock().types.insert(query.to_owned(), types.clone());
        Ok(types)
    }

    pub(super) fn cursor(self: Arc<Self>) -> Cursor {
        let (number, transaction) = {
            let mut progress = self.progress.lock();
            progress.cursors += 1;
            (progress.cursors, progress.ended)
        };
        Cursor { mapped: self, number, transaction, is_open: false }
    }
}

impl Cursor {
    /// The next rows of a query, which is the same each time.
    pub(super) async fn fetch(&mut self, query: &str, rows: usize) -> SqlResult<Outcome> {
        if self.mapped.progress.lock().ended != self.transaction {
            let message = "the scan of a foreign table cannot outlast its transaction";
            return Err(SqlError::new(sqlstate::INVALID_CURSOR_STATE, message));
        }
        let mut sql = format!("FETCH {rows} FROM c{}", self.number);
        if !self.is_open {
            sql = format!("DECLARE c{} NO SCROLL CURSOR FOR {query}; {sql}", self.number);
        }

        // A failure may take the cursor along.
        self.is_open = false;
        let outcome = self.mapped.request(&sql).await?;
        self.is_open = true;
        Ok(outcome)
    }
}

impl Drop for Cursor {
    fn drop(&mut self) {
        let mut progress = self.mapped.progress.lock();
        if self.is_open && progress.ended == self.transaction {
            progress.unused.push(self.number);
        }
    }
}

/// For `postgres_fdw_get_connections`: the names of the servers, unless they were dropped, and whether each is valid.
pub(crate) fn list(view: &StatementContext) -> Vec<(Option<String>, bool)> {
    let mut all = view.shared.remotes.mapped.lock();
    all.retain(|_, own| own.is_in_use() || own.is_valid(view));
    let name = |own: &Mapped| Some(view.catalog.object(own.server.oid)?.name().to_owned());
    all.values().map(|own| (name(own), own.is_valid(view))).collect()
}

/// Closes the connections to one server or to all. Answers whether it has closed any, and the servers that are in use.
pub(crate) fn disconnect(view: &StatementContext, server: Option<Oid>) -> (bool, Vec<String>) {
    let mut all = view.shared.remotes.mapped.lock();
    let (before, mut in_use) = (all.len(), Vec::new());
    all.retain(|_, own| {
        let is_meant = server.is_none_or(|server| server == own.server.oid);
        in_use.extend((is_meant && own.is_in_use()).then(|| own.server.name.clone()));
        !is_meant || own.is_in_use()
    });
    (all.len() < before, in_use)
}
