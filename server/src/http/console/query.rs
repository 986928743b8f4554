//! Runs the SQL of one request in a session of its own.

use super::{Console, Credentials, Refusal, unauthorized};
use crate::memory;
use crate::pg::PgServer;
use crate::time_slices::in_statement_slices;
use axum::Json;
use axum::extract::{ConnectInfo, State};
use axum::http::{HeaderMap, StatusCode};
use base::BoxFuture;
use serde::{Deserialize, Serialize};
use sql::{
    BindParams, CancelToken, ConnectParams, CopyFormat, CopyInput, Field, Format, RowSink, Session,
    TxnStatus,
};
use std::net::SocketAddr;
use std::sync::Arc;
use types::{Datum, Settings, SqlError, SqlResult};

/// An answer has so many rows and bytes at most. Further rows are only counted.
const ROWS_MAX: usize = 100_000;
const BYTES_MAX: usize = 16 << 20;
const NOTICES_MAX: usize = 1_000;

#[derive(Deserialize)]
pub(super) struct Request {
    #[serde(flatten)]
    who: Credentials,
    sql: String,
    /// With some, the text is a single statement.
    #[serde(default)]
    params: Vec<String>,
    /// Nothing runs unless the text is a single statement.
    #[serde(default)]
    single: bool,
    /// A user has typed it: it counts in the statistics, and its results are short.
    #[serde(default)]
    typed: bool,
    /// Its results may be as long as those of the page's own queries, for an export.
    #[serde(default)]
    long: bool,
    /// The text is a statement of this role, and is only planned.
    explain_as: Option<String>,
}

/// Rows of each result of what a user has typed.
const TYPED_ROWS_MAX: usize = 1_000;

#[derive(Default, Serialize)]
pub(super) struct Answer {
    results: Vec<Outcome>,
    notices: Vec<Report>,
    error: Option<Report>,
    #[serde(skip)]
    shape: Option<(Arc<[Field]>, Settings)>,
    #[serde(skip)]
    current: Outcome,
    #[serde(skip)]
    rows_max: usize,
    #[serde(skip)]
    bytes: usize,
}

/// Of one statement.
#[derive(Default, Serialize)]
struct Outcome {
    /// Names and types.
    columns: Option<Vec<(String, String)>>,
    rows: Vec<Vec<Option<String>>>,
    count: usize,
    /// Some values were too large.
    omits_values: bool,
    tag: String,
}

#[derive(Serialize)]
struct Report {
    severity: &'static str,
    code: &'static str,
    message: String,
    detail: Option<String>,
    hint: Option<String>,
    position: Option<u32>,
}

impl From<&SqlError> for Report {
    fn from(error: &SqlError) -> Report {
        Report {
            severity: error.severity.as_str(),
            code: error.code.0,
            message: error.message.clone(),
            detail: error.detail.clone(),
            hint: error.hint.clone(),
            position: error.position,
        }
    }
}

/// Ends the statement of a page that no longer waits for it.
struct Abandoned(Arc<CancelToken>);

impl Drop for Abandoned {
    fn drop(&mut self) {
        self.0.terminate();
    }
}

pub(super) async fn connect(
    server: &PgServer,
    peer: SocketAddr,
    who: &Credentials,
    is_untracked: bool,
) -> Result<Session, Refusal> {
    let mut options = vec![("application_name", "sharddb console")];
    if is_untracked {
        // The page's own queries mean the system's objects, whatever the role has set.
        options.extend([
            ("search_path", "pg_catalog"),
            ("statement_timeout", "20s"),
            ("DateStyle", "ISO"),
        ]);
    }
    let options =
        options.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let params = ConnectParams {
        user: who.user.clone(),
        system_user: who.system_user.clone(),
        database: who.database.clone(),
        options,
        is_untracked,
        connection: Some([peer, peer]),
        ..ConnectParams::default()
    };
    let mut session = server.engine.connect(params).await.map_err(|error| unauthorized(&error))?;

    // A login trigger may keep a role out.
    if let Err(error) = crate::memory::statement(session.fire_login_triggers()).await {
        session.close().await;
        return Err(unauthorized(&error));
    }
    Ok(session)
}

/// Planning may call functions, so a statement is planned in a session of its author.
async fn connect_as(
    server: &PgServer,
    peer: SocketAddr,
    who: &Credentials,
    author: &str,
) -> Result<Session, Refusal> {
    connect(server, peer, who, true).await?.close().await;
    let is_superuser = server
        .engine
        .catalog()
        .current()
        .role_named(&who.user)
        .is_some_and(|role| role.is_superuser);
    let forbidden = |reason: String| Refusal(StatusCode::FORBIDDEN, reason);
    if author != who.user && !is_superuser {
        return Err(forbidden("only superusers see the plans of other roles".into()));
    }

    let params = ConnectParams {
        user: author.to_owned(),
        system_user: who.system_user.clone(),
        database: who.database.clone(),
        is_untracked: true,
        ..ConnectParams::default()
    };
    server.engine.connect(params).await.map_err(|error| forbidden(error.message.clone()))
}

pub(super) async fn run(
    State(console): State<Arc<Console>>,
    ConnectInfo(ends): ConnectInfo<rpc::Ends>,
    headers: HeaderMap,
    Json(mut request): Json<Request>,
) -> Result<Json<Answer>, Refusal> {
    let (server, _) = console.admit(ends, &headers, &mut request.who).await?;
    let permit = server
        .admit(&request.who.user, false)
        .map_err(|fields| Refusal(StatusCode::SERVICE_UNAVAILABLE, fields.message.to_string()))?;
    let mut session = match &request.explain_as {
        Some(author) => connect_as(&server, ends.peer, &request.who, author).await?,
        None => connect(&server, ends.peer, &request.who, !request.typed).await?,
    };
    let (_abandoned, drafts) = (Abandoned(session.cancel_token()), session.drafts());

    let mut work = Box::pin(async move {
        let mut answer = Answer {
            rows_max: if request.typed && !request.long { TYPED_ROWS_MAX } else { ROWS_MAX },
            ..Answer::default()
        };
        answer.error =
            execute(&mut session, request, &mut answer).await.err().as_ref().map(Report::from);
        if session.status() == TxnStatus::InTransaction {
            let open = SqlError::new(
                types::sqlstate::ACTIVE_SQL_TRANSACTION,
                "the transaction was left open, and is rolled back",
            );
            answer.notice(&open.with_severity(types::Severity::Warning));
        }
        session.close().await;
        drop(permit);
        answer
    });
    let work = async move { drafts.scope(work.as_mut()).await };
    let answer = console.sessions.spawn(in_statement_slices(memory::statement(work))).await;
    answer.map(Json).map_err(|_| {
        Refusal(StatusCode::INTERNAL_SERVER_ERROR, "the session has ended unexpectedly".into())
    })
}

async fn execute(session: &mut Session, request: Request, answer: &mut Answer) -> SqlResult<()> {
    if request.explain_as.is_some() {
        return Box::pin(explain(session, &request.sql, answer)).await;
    }
    if request.params.is_empty() && !request.single {
        return Box::pin(session.simple_query(&request.sql.into(), answer)).await;
    }
    let params = request.params.into_iter().map(|value| Some(value.into())).collect();
    session.parse("", &request.sql.into(), &[]).await.map_err(|error| {
        match request.single && error.message.starts_with("cannot insert multiple commands") {
            true => SqlError::new(error.code, "the text has several statements")
                .with_hint("Select one of them."),
            false => error,
        }
    })?;

    session
        .bind("", "", &BindParams { params, param_formats: Vec::new(), result_formats: Vec::new() })
        .await?;
    session.execute("", 0, true, answer).await?;
    session.sync(answer).await
}

/// The generic plan of one statement.
async fn explain(session: &mut Session, sql: &str, answer: &mut Answer) -> SqlResult<()> {
    session.simple_query(&"SET default_transaction_read_only = on".into(), answer).await?;

    // This refuses a text of several statements.
    session.parse("sample", &sql.into(), &[]).await?;
    session.simple_query(&format!("EXPLAIN (GENERIC_PLAN, FORMAT JSON) {sql}").into(), answer).await
}

fn no_copy() -> SqlError {
    SqlError::not_supported("COPY is not supported in the console")
}

impl RowSink for Answer {
    fn begin_rows(&mut self, fields: &Arc<[Field]>, _: &[Format], settings: &Settings, _: bool) {
        let column =
            |field: &Field| (field.name.clone(), types::format_type(field.ty.oid, field.ty.typmod));
        self.current =
            Outcome { columns: Some(fields.iter().map(column).collect()), ..Outcome::default() };
        self.shape = Some((fields.clone(), settings.clone()));
    }

    fn row(&mut self, row: &[Datum]) -> SqlResult<()> {
        self.current.count += 1;
        if let Some((fields, settings)) = self
            .shape
            .as_ref()
            .filter(|_| self.current.rows.len() < self.rows_max && self.bytes < BYTES_MAX)
        {
            self.current.omits_values |= row.iter().any(functions::is_large);
            let text = |(value, field): (&Datum, &Field)| match value {
                Datum::Null => None,
                _ if functions::is_large(value) => Some("(too large to show)".to_owned()),
                _ => Some(types::text::to_string(value, field.ty, settings)),
            };

            let row: Vec<Option<String>> = row.iter().zip(fields.iter()).map(text).collect();
            self.bytes +=
                row.iter().map(|value| 8 + value.as_ref().map_or(0, String::len)).sum::<usize>();
            self.current.rows.push(row);
        }
        Ok(())
    }

    fn complete(&mut self, tag: &str) {
        self.results.push(Outcome { tag: tag.to_owned(), ..std::mem::take(&mut self.current) });
    }

    fn empty_query(&mut self) {}

    fn suspended(&mut self) {}

    fn notice(&mut self, notice: &SqlError) {
        if self.notices.len() < NOTICES_MAX {
            self.notices.push(notice.into());
        }
    }

    fn parameter_status(&mut self, _: &str, _: &str) {}

    fn mark(&self) -> usize {
        self.results.len()
    }

    fn rewind(&mut self, mark: usize) -> bool {
        self.results.truncate(mark);
        self.current = Outcome::default();
        true
    }

    fn begin_copy_in<'a>(&'a mut self, _: &'a CopyFormat) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move { Err(no_copy()) })
    }

    fn copy_data(&mut self) -> BoxFuture<'_, SqlResult<CopyInput>> {
        Box::pin(async move { Err(no_copy()) })
    }

    fn begin_copy_out(&mut self, _: &CopyFormat) {}

    fn copy_out(&mut self, _: &[u8]) -> SqlResult<()> {
        Err(no_copy())
    }

    fn end_copy_out(&mut self) {}
}
