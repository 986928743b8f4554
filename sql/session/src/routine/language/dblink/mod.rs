//! The functions of the extension `dblink`. What they do on the other server is no part of the local transaction, so a
//! statement that has called one is never run again, and never by a shadow session.

mod build;
mod queries;

use super::Call;
use super::cache::current_view;
use super::tablefunc::{Rows, argument};
use crate::access::refused;
use crate::foreign::connection::Shared;
use crate::foreign::login::Login;
use std::sync::Arc;
use types::{Array, Datum, SqlError, SqlResult, oid, sqlstate};

/// Runs a function; its body is the name of its code.
pub(super) async fn run(mut call: Call<'_>) -> SqlResult<Rows> {
    call.shared.require_gateway()?;
    let name = call.body();
    match name {
        "dblink_get_pkey" => return build::primary_key(&mut call),
        "dblink_get_connections" => return Ok(vec![vec![names(&call)]]),
        _ if name.starts_with("dblink_build_sql_") => return build::statement(&mut call).await,
        _ => call.shared.remotes.note_effect(),
    }

    match name {
        "dblink_connect" => connect(&mut call).await,
        "dblink_disconnect" => {
            let name = Target::of(&call, 0)?.name;
            call.shared.remotes.named.lock().remove(&name);
            Ok(text("OK"))
        }
        "dblink_record" | "dblink_exec" => queries::query(&mut call).await,
        "dblink_open" => queries::open(&call).await,
        "dblink_fetch" => queries::fetch(&mut call).await,
        "dblink_close" => queries::close(&call).await,
        "dblink_send_query" => queries::send(&call).await,
        "dblink_get_result" => queries::result(&mut call).await,
        _ => inspect(&call).await,
    }
}

fn text(value: &str) -> Rows {
    vec![vec![Datum::Text(value.into())]]
}

/// The connection that a call is about.
struct Target {
    /// `None` for the unnamed one, and for one that lasts as long as the call.
    name: Option<String>,
    connection: Shared,
    /// The place of the first argument behind the name.
    next: usize,
}

impl Target {
    /// An open one. The call names it if it has more texts than `texts`.
    fn of(call: &Call<'_>, texts: usize) -> SqlResult<Target> {
        check_trusted(call)?;
        let name = (count_texts(call) > texts).then(|| argument(call, 0));
        let Some(connection) = call.shared.remotes.named.lock().get(&name).cloned() else {
            let message = name.map_or("connection not available".to_owned(), |name| {
                format!("connection \"{name}\" not available")
            });
            return Err(SqlError::new(sqlstate::CONNECTION_DOES_NOT_EXIST, message));
        };
        Ok(Target { next: name.is_some().into(), name, connection })
    }

    /// The same, or a new one if the first of two texts is no name of a connection.
    async fn of_query(call: &mut Call<'_>) -> SqlResult<Target> {
        let first = argument(call, 0);
        let is_open = call.shared.remotes.named.lock().contains_key(&Some(first.clone()));
        if is_open || count_texts(call) == 1 {
            return Target::of(call, 1);
        }
        Ok(Target { name: None, connection: open(call, &first).await?, next: 1 })
    }
}

fn count_texts(call: &Call<'_>) -> usize {
    call.args.iter().filter(|own| matches!(own, Datum::Text(_))).count()
}

/// In a job's session, the code of one role must neither use nor replace the connections of another.
fn check_trusted(call: &Call<'_>) -> SqlResult<()> {
    match call.shared.distrusts(call.shared.identity().current) {
        true => {
            Err(refused("cannot keep a dblink connection within security-restricted operation"))
        }
        false => Ok(()),
    }
}

async fn open(call: &mut Call<'_>, text: &str) -> SqlResult<Shared> {
    let view = current_view(call.shared, call.transaction);
    let connection = Login::of_text(&view, text)?.connect(&view).await?;
    Ok(Arc::new(connection.into()))
}

async fn connect(call: &mut Call<'_>) -> SqlResult<Rows> {
    check_trusted(call)?;
    let name = (call.args.len() > 1).then(|| argument(call, 0));
    let connection = open(call, &argument(call, call.args.len() - 1)).await?;

    let mut all = call.shared.remotes.named.lock();
    if name.is_some() && all.contains_key(&name) {
        return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, "duplicate connection name"));
    }
    all.insert(name, connection);
    Ok(text("OK"))
}

fn names(call: &Call<'_>) -> Datum {
    let all = call.shared.remotes.named.lock();
    let names: Vec<_> =
        all.keys().flatten().map(|name| Datum::Text(name.as_str().into())).collect();
    match names.is_empty() {
        true => Datum::Null,
        false => Datum::Array(Arc::new(Array::one_dimensional(oid::TEXT, names))),
    }
}

/// The functions that wait for no answer.
async fn inspect(call: &Call<'_>) -> SqlResult<Rows> {
    let target = Target::of(call, 0)?;
    let mut connection = target.connection.lock().await;
    match call.body() {
        "dblink_is_busy" => Ok(vec![vec![Datum::Int4(connection.is_busy()?.into())]]),
        "dblink_error_message" => Ok(text(connection.failure.as_deref().unwrap_or("OK"))),
        "dblink_cancel_query" => {
            connection.cancel();
            Ok(text("OK"))
        }

        "dblink_get_notify" => {
            connection.is_busy()?;
            let row = |(channel, process, payload): (String, i32, String)| {
                vec![Datum::Text(channel.into()), Datum::Int4(process), Datum::Text(payload.into())]
            };
            Ok(connection.notifications.drain(..).map(row).collect())
        }
        name => Err(SqlError::not_supported(format!("function {name} is not supported"))),
    }
}
