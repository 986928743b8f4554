//! A client's session, with what the server's connection would do for it.

use super::causes::Causes;
use super::two_phase;
use crate::clients::Clients;
use crate::executor::Executor;
use crate::model::{Fate, Model};
use crate::theme::{Theme, Themes};
use base::{BoxFuture, KvError, KvResult};
use sql::{
    BindParams, CancelToken, ConnectParams, CopyFormat, CopyInput, Engine, Field, Format, Message,
    RowSink, Session, TxnStatus,
};
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use types::{Datum, Settings, SqlError, SqlResult, sqlstate};

/// The part of the operations that get a cancel request, and how soon at the latest.
const CANCELLED: f64 = 0.1;
const CANCELLED_AFTER_MAX: Duration = Duration::from_millis(1500);

/// A session. All values that it reads are whole numbers; NULL counts as 0.
pub(crate) struct Connection {
    session: Session,
    engine: Arc<Engine>,
    clients: Clients,
    pub(super) causes: Causes,
}

impl Connection {
    pub(crate) async fn open(
        engine: &Arc<Engine>,
        database: String,
        clients: Clients,
    ) -> KvResult<Connection> {
        let params =
            ConnectParams { user: "postgres".into(), database, ..ConnectParams::default() };
        let session = engine.connect(params).await.map_err(|_| KvError::Shutdown)?;
        let is_spilling = clients.cluster.themes().has(Theme::Spills);
        let mut connection =
            Connection { session, engine: engine.clone(), clients, causes: Causes::ANY };
        if is_spilling {
            let set = connection.run("SET sharddb.transaction_spill_bytes = 1").await;
            set.map_err(|_| KvError::Shutdown)?;
        }

        // Only a later session ends what a dead one has prepared, so none waits for ever.
        if connection.themes().prepares() {
            connection.run("SET lock_timeout = '3s'").await.map_err(|_| KvError::Shutdown)?;
            two_phase::recover(&mut connection).await.map_err(|_| KvError::Shutdown)?;
        }
        Ok(connection)
    }

    /// The coordinator of the session's node.
    pub(super) fn client(&self) -> txn::TxnClient {
        self.engine.client().clone()
    }

    pub(super) fn themes(&self) -> Themes {
        self.clients.cluster.themes()
    }

    /// True when the clients should come to an end.
    pub(super) fn is_over(&self) -> bool {
        self.clients.is_over.load(Ordering::Relaxed)
    }

    pub(crate) async fn close(self) {
        self.session.close().await;
    }

    pub(super) fn world(&self) -> Executor {
        self.clients.world().clone()
    }

    pub(super) fn model(&self) -> &Model {
        &self.clients.model
    }

    /// Reports a violation unless something holds.
    pub(super) fn expect(&self, holds: bool, wrong: impl FnOnce() -> String) {
        if !holds {
            self.clients.violation(wrong());
        }
    }

    /// BEGIN with some isolation level.
    pub(super) fn begin_at_any_level(&self) -> String {
        let levels = ["READ COMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"];
        format!("BEGIN ISOLATION LEVEL {}", self.world().pick(&levels))
    }

    /// The client does something else for a while. Faults find it with whatever it holds.
    pub(super) async fn think(&mut self) {
        let world = self.world();
        world.sleep(world.between(Duration::ZERO, Duration::from_millis(250))).await;
    }

    /// The client thinks, and may lose its patience later.
    pub(super) async fn begin_operation(&mut self) {
        let world = self.world();
        self.think().await;
        if !self.themes().has(Theme::Faultless) && world.chance(CANCELLED) {
            let token = self.session.cancel_token();
            world.after(world.between(Duration::ZERO, CANCELLED_AFTER_MAX), move || token.cancel());
        }
    }

    /// Counts an operation, and rolls back what it has left. An error ends the session.
    pub(super) async fn end_operation(
        &mut self,
        what: &'static str,
        result: &SqlResult<()>,
    ) -> SqlResult<()> {
        self.model().count(what, fate(result));
        if self.session.status() != TxnStatus::Idle {
            self.run("ROLLBACK").await?;
        }
        Ok(())
    }

    /// Runs a text of statements, and returns their rows.
    pub(crate) async fn rows(&mut self, text: &str) -> SqlResult<Vec<Vec<i64>>> {
        let world = self.world();
        world.sleep(world.between(Duration::ZERO, Duration::from_millis(6))).await;
        if self.session.cancel_token().is_terminated() {
            return Err(SqlError::new(sqlstate::ADMIN_SHUTDOWN, "the connection is closed"));
        }

        let mut sink = Numbers::default();
        let result = self.session.simple_query(&text.into(), &mut sink).await;
        self.judge(text, result, sink)
    }

    /// Runs a text and calls `at_wait` whenever the session has to wait. COPY FROM STDIN reads `input`.
    pub(crate) async fn run_watched(
        &mut self,
        text: &str,
        input: &'static str,
        mut at_wait: impl FnMut(&CancelToken),
    ) -> SqlResult<()> {
        let (token, query) = (self.session.cancel_token(), text.into());
        let mut sink = Numbers { input, ..Numbers::default() };

        let result = {
            let mut work = pin!(self.session.simple_query(&query, &mut sink));
            let watched = poll_fn(|cx| {
                let polled = work.as_mut().poll(cx);
                if polled.is_pending() {
                    at_wait(&token);
                }
                polled
            });
            watched.await
        };
        self.judge(text, result, sink).map(drop)
    }

    pub(crate) fn cancel_token(&self) -> Arc<CancelToken> {
        self.session.cancel_token()
    }

    /// Runs statements with the same parameters as one pipeline, and returns their rows.
    pub(crate) async fn pipeline(
        &mut self,
        texts: &[&str],
        values: &[i64],
    ) -> SqlResult<Vec<Vec<i64>>> {
        self.limited_pipeline(texts, values, 0).await
    }

    /// The same with a row limit in each Execute message.
    pub(crate) async fn limited_pipeline(
        &mut self,
        texts: &[&str],
        values: &[i64],
        max_rows: u64,
    ) -> SqlResult<Vec<Vec<i64>>> {
        if self.session.cancel_token().is_terminated() {
            return Err(SqlError::new(sqlstate::ADMIN_SHUTDOWN, "the connection is closed"));
        }
        let params = values.iter().map(|value| Some(value.to_string().into())).collect();
        let params = BindParams { params, ..BindParams::default() };
        let type_of =
            |value: &i64| i32::try_from(*value).map_or(types::oid::INT8, |_| types::oid::INT4);
        let types: Vec<_> = values.iter().map(type_of).collect();
        let mut messages = Vec::new();
        for text in texts {
            messages.extend([
                Message::Parse { name: String::new(), sql: (*text).into(), types: types.clone() },
                Message::Bind {
                    portal: String::new(),
                    statement: String::new(),
                    params: params.clone(),
                },
                Message::Execute { portal: String::new(), max_rows },
            ]);
        }

        let (session, mut sink) = (&mut self.session, Numbers::default());
        session.look_ahead(&messages).await;
        let result: SqlResult<()> = async {
            for (at, text) in texts.iter().enumerate() {
                session.parse("", &(*text).into(), &types).await?;
                session.bind("", "", &params).await?;
                session.execute("", max_rows, at + 1 == texts.len(), &mut sink).await?;
            }
            Ok(())
        }
        .await;
        let result = result.and(session.sync(&mut sink).await);
        self.judge(&format!("{texts:?} with {values:?}"), result, sink)
    }

    /// The requests that the node has delegated since the last call: answered, declined and lost.
    pub(crate) fn take_delegated(&self) -> [u64; 3] {
        let counts = &self.engine.delegation.counts;
        [&counts.answered, &counts.declined, &counts.lost]
            .map(|count| count.swap(0, Ordering::Relaxed))
    }

    /// The bytes that the node has sent for parallel joins since the last call, and the tasks that it has started again.
    pub(crate) fn take_join_counts(&self) -> [u64; 2] {
        let counts = &self.engine.joins.counts;
        [&counts.sent_bytes, &counts.retries].map(|count| count.swap(0, Ordering::Relaxed))
    }

    fn judge(
        &mut self,
        text: &str,
        result: SqlResult<()>,
        sink: Numbers,
    ) -> SqlResult<Vec<Vec<i64>>> {
        self.world().note(|| match &result {
            Ok(()) => format!("{text}: {:?}", &sink.rows[..sink.rows.len().min(3)]),
            Err(error) => format!("{text}: {} {}", error.code.0, error.message),
        });

        self.causes.note_statement(text);

        // No fault is an excuse for an internal error, and the workloads make no mistakes of syntax.
        if let Err(error) = &result {
            let is_excused = !error.code.0.starts_with("XX") && !error.code.0.starts_with("426");
            self.expect(is_excused, || format!("{text}: {}", error.message));
            self.expect(self.causes.explain(error), || {
                format!("{text}: {} without a cause: {}", error.code.0, error.message)
            });
        }
        if self.session.status() == TxnStatus::Idle {
            self.causes.end_transaction();
        }
        result.map(|()| sink.rows)
    }

    pub(crate) async fn run(&mut self, text: &str) -> SqlResult<()> {
        self.rows(text).await.map(drop)
    }

    /// Runs statements one by one, up to the first that fails.
    pub(crate) async fn run_all(&mut self, statements: &[String]) -> SqlResult<()> {
        for statement in statements {
            self.run(statement).await?;
        }
        Ok(())
    }

    /// Runs a query that has one row.
    pub(super) async fn row(&mut self, text: &str) -> SqlResult<Vec<i64>> {
        let mut rows = self.rows(text).await?;
        self.expect(rows.len() == 1, || format!("{text} gives {rows:?}"));
        rows.pop().ok_or_else(|| SqlError::internal("no row"))
    }
}

/// What the end of a transaction's last statement means to its client.
pub(super) fn fate<T>(result: &SqlResult<T>) -> Fate {
    match result {
        Ok(_) => Fate::Done,
        Err(error) if error.code == sqlstate::T_R_STATEMENT_COMPLETION_UNKNOWN => Fate::Unknown,
        Err(_) => Fate::Failed,
    }
}

/// Keeps rows as numbers.
#[derive(Default)]
struct Numbers {
    rows: Vec<Vec<i64>>,
    /// What COPY FROM STDIN has not read yet.
    input: &'static str,
}

impl RowSink for Numbers {
    fn row(&mut self, row: &[Datum]) -> SqlResult<()> {
        let number = |value: &Datum| match value {
            Datum::Int4(number) => i64::from(*number),
            Datum::Int8(number) => *number,
            _ => 0,
        };
        self.rows.push(row.iter().map(number).collect());
        Ok(())
    }

    fn mark(&self) -> usize {
        self.rows.len()
    }

    fn rewind(&mut self, mark: usize) -> bool {
        self.rows.truncate(mark);
        true
    }

    fn begin_copy_in<'a>(&'a mut self, _: &'a CopyFormat) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move { Ok(()) })
    }

    fn copy_data(&mut self) -> BoxFuture<'_, SqlResult<CopyInput>> {
        Box::pin(async move {
            Ok(match std::mem::take(&mut self.input) {
                "" => CopyInput::Done,
                data => CopyInput::Data(data.into()),
            })
        })
    }

    fn copy_out(&mut self, _: &[u8]) -> SqlResult<()> {
        Ok(())
    }

    fn begin_rows(&mut self, _: &Arc<[Field]>, _: &[Format], _: &Settings, _: bool) {}
    fn complete(&mut self, _: &str) {}
    fn empty_query(&mut self) {}
    fn suspended(&mut self) {}
    fn notice(&mut self, _: &SqlError) {}
    fn parameter_status(&mut self, _: &str, _: &str) {}
    fn begin_copy_out(&mut self, _: &CopyFormat) {}
    fn end_copy_out(&mut self) {}
}
