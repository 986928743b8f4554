//! The functions of `dblink` that run statements.

use super::super::cache::current_view;
use super::super::tablefunc::{Rows, argument, columns};
use super::{Call, Target, text};
use crate::foreign::connection::{Connection, Outcome, value_of};
use types::{Datum, Names, Settings, Severity, SqlError, SqlResult, sqlstate};

impl Target {
    /// `None`, and a notice, for a remote error if the last argument is false. `doing`: for the context.
    fn checked<T>(
        &self,
        call: &Call<'_>,
        result: SqlResult<T>,
        doing: &str,
    ) -> SqlResult<Option<T>> {
        let error = match result {
            Err(error) if error.is_raised => error,
            other => return other.map(Some),
        };
        let error = error.with_context(match &self.name {
            Some(name) => format!("while {doing} on dblink connection named \"{name}\""),
            None => format!("while {doing} on unnamed dblink connection"),
        });

        if !matches!(call.args.last(), Some(Datum::Bool(false))) {
            return Err(error);
        }
        call.shared.notice(error.with_severity(Severity::Notice));
        Ok(None)
    }
}

/// `dblink` and `dblink_exec`.
pub(super) async fn query(call: &mut Call<'_>) -> SqlResult<Rows> {
    let target = Target::of_query(call).await?;
    let mut connection = target.connection.lock().await;
    let result = connection.run(&argument(call, target.next), |_| true).await;
    if call.body() == "dblink_record" {
        let outcome = target.checked(call, result, "executing query")?;
        return rows(call, &connection, outcome);
    }

    match target.checked(call, result, "executing command")? {
        Some(Outcome { columns: None, tag, .. }) => Ok(text(&tag)),
        Some(_) => Err(SqlError::new(
            sqlstate::S_R_E_PROHIBITED_SQL_STATEMENT_ATTEMPTED,
            "statement returning results not allowed",
        )),
        None => Ok(text("ERROR")),
    }
}

/// The rows in the columns that the caller expects. A command gives its tag.
fn rows(call: &mut Call<'_>, connection: &Connection, outcome: Option<Outcome>) -> SqlResult<Rows> {
    let Some(Outcome { columns: count, mut rows, tag, .. }) = outcome else {
        return Ok(Vec::new());
    };
    let types = columns(call);
    if types.is_empty() {
        let message = "function returning record called in context that cannot accept type record";
        return Err(SqlError::not_supported(message));
    }
    if count.is_none() {
        rows = vec![vec![Some(tag.into())]];
    }
    if count.unwrap_or(1) != types.len() || rows.iter().any(|row| row.len() != types.len()) {
        let message =
            "remote query result rowtype does not match the specified FROM clause rowtype";
        return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
    }

    let names = Some(Names(current_view(call.shared, call.transaction)));
    let settings = connection.styled(Settings { names, ..call.shared.settings() });
    let converted = rows.into_iter().map(|row| {
        call.shared.interrupted().map_or(Ok(()), Err)?;
        row.iter().zip(&types).map(|(own, ty)| value_of(own.as_deref(), *ty, &settings)).collect()
    });
    converted.collect()
}

/// Outside of a remote transaction it begins one, which ends with its last cursor.
pub(super) async fn open(call: &Call<'_>) -> SqlResult<Rows> {
    let target = Target::of(call, 2)?;
    let mut connection = target.connection.lock().await;
    if connection.settle().await? == b'I' {
        connection.run("BEGIN", |_| false).await?;
        connection.cursors = Some(0);
    }
    connection.cursors = connection.cursors.map(|count| count + 1);

    // As in PostgreSQL, the name of the cursor is SQL, like the query.
    let (cursor, query) = (argument(call, target.next), argument(call, target.next + 1));
    let result = connection.run(&format!("DECLARE {cursor} CURSOR FOR {query}"), |_| false).await;
    let done = target.checked(call, result, &format!("opening cursor \"{cursor}\""))?;
    Ok(text(if done.is_some() { "OK" } else { "ERROR" }))
}

pub(super) async fn fetch(call: &mut Call<'_>) -> SqlResult<Rows> {
    let target = Target::of(call, 1)?;
    let cursor = argument(call, target.next);
    let Some(&Datum::Int4(count)) = call.args.get(target.next + 1) else {
        return Err(SqlError::internal("dblink_fetch without a count"));
    };

    let mut connection = target.connection.lock().await;
    let result = connection.run(&format!("FETCH {count} FROM {cursor}"), |_| true).await;
    let outcome = target.checked(call, result, &format!("fetching from cursor \"{cursor}\""))?;
    rows(call, &connection, outcome)
}

pub(super) async fn close(call: &Call<'_>) -> SqlResult<Rows> {
    let target = Target::of(call, 1)?;
    let cursor = argument(call, target.next);
    let mut connection = target.connection.lock().await;
    let result = connection.run(&format!("CLOSE {cursor}"), |_| false).await;
    if target.checked(call, result, &format!("closing cursor \"{cursor}\""))?.is_none() {
        return Ok(text("ERROR"));
    }

    let before = connection.cursors.take();
    connection.cursors = before.filter(|count| *count > 1).map(|count| count - 1);
    if before == Some(1) {
        connection.run("COMMIT", |_| false).await?;
    }
    Ok(text("OK"))
}

pub(super) async fn send(call: &Call<'_>) -> SqlResult<Rows> {
    let target = Target::of(call, 1)?;
    let mut connection = target.connection.lock().await;
    let refusal = match connection.has_results() {
        true => Some("another command is already in progress".to_owned()),
        false => {
            connection.settle().await?;
            connection.send(&argument(call, 1)).err().map(|error| error.message.clone())
        }
    };

    if let Some(reason) = &refusal {
        let notice = SqlError::new(
            sqlstate::SUCCESSFUL_COMPLETION,
            format!("could not send query: {reason}"),
        );
        call.shared.notice(notice.with_severity(Severity::Notice));
    }
    Ok(vec![vec![Datum::Int4(refusal.is_none().into())]])
}

/// The rows of the next statement that `dblink_send_query` has sent; none behind the last.
pub(super) async fn result(call: &mut Call<'_>) -> SqlResult<Rows> {
    let target = Target::of(call, 0)?;
    let mut connection = target.connection.lock().await;
    if !connection.has_results() {
        return Ok(Vec::new());
    }
    let result = connection.next_outcome().await;
    let outcome = target.checked(call, result, "executing query")?.flatten();
    rows(call, &connection, outcome)
}
