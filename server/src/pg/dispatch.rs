//! Translates each message of the client into a call of the session.

use super::client::Client;
use super::errors;
use sql::{BindParams, DELEGATED_BYTES_MAX, Failed, Format, Message, Session, TxnStatus};
use types::{SqlError, SqlResult};
use wire::frontend::{Bind, Params};
use wire::{FrontendEvent, Target, TransactionStatus};

/// Room for more parameters is not kept between messages.
const KEPT_PARAMS_MAX: usize = 256;

/// The next step of the connection after a message.
pub(super) enum Next {
    /// Handle the next message. The output can wait.
    Continue,
    /// Send all output as soon as the received messages are handled.
    Flush,
    /// Send ReadyForQuery, and then all output.
    Ready,
    /// Close the connection.
    Close,
}

/// Lets the session handle one message of the client.
pub(super) async fn dispatch(
    event: FrontendEvent,
    session: &mut Session,
    client: &mut Client,
) -> Next {
    tracing::trace!(target: "statement", "pg::dispatch");

    // Each pipeline is looked at once, before its first Parse or Bind.
    match &event {
        FrontendEvent::Sync | FrontendEvent::Query(_) => client.is_in_pipeline = false,
        FrontendEvent::Parse(_) | FrontendEvent::Bind(_) if !client.is_in_pipeline => {
            client.is_in_pipeline = true;
            if let Some(messages) = pipeline(&event, session, client) {
                let begun = std::time::Instant::now();
                session.look_ahead(&messages).await;
                client.delegated_for = begun.elapsed();
            }
        }
        _ => {}
    }

    match event {
        FrontendEvent::Query(sql) => {
            // In a box, this large future does not make the future of every other message as large.
            let outcome = Box::pin(session.simple_query(&sql, client)).await;
            settle(logged(outcome, session, Failed::Text(&sql)), client);
            Next::Ready
        }
        FrontendEvent::Sync => {
            // Outside of BEGIN … COMMIT, Sync commits what the messages before it have done.
            let outcome = session.sync(client).await;
            settle(logged(outcome, session, Failed::Last), client);
            Next::Ready
        }
        FrontendEvent::FunctionCall(call) => {
            let format = format(call.result_format);
            let mut arguments = BindParams::default();
            set_values(&call.arguments, &mut arguments);
            let called = Box::pin(session.call_function(call.function, arguments, client)).await;
            let outcome = called.and_then(|returned| client.function_result(&returned, format));
            settle(logged(outcome, session, Failed::Text("")), client);
            Next::Ready
        }
        FrontendEvent::Flush => Next::Flush,
        FrontendEvent::Terminate => Next::Close,
        extended => match step(extended, session, client).await {
            Ok(()) => Next::Continue,
            Err(error) => {
                fail(&error, session, client).await;
                Next::Flush
            }
        },
    }
}

/// This message and those up to Sync, if they have arrived and the session may run them on another node.
fn pipeline(first: &FrontendEvent, session: &Session, client: &Client) -> Option<Vec<Message>> {
    let bytes = match first {
        FrontendEvent::Parse(parse) => parse.sql.len(),
        FrontendEvent::Bind(bind) => bind.params.size(),
        _ => 0,
    };
    let room = DELEGATED_BYTES_MAX.checked_sub(bytes).filter(|_| session.may_delegate())?;
    let rest = client.input.peek_pipeline(room)?;
    Some(std::iter::once(first.clone()).chain(rest).filter_map(message).collect())
}

/// `None` for Flush: output is sent only after the messages that have arrived.
fn message(event: FrontendEvent) -> Option<Message> {
    Some(match event {
        FrontendEvent::Parse(parse) => {
            Message::Parse { name: parse.name, sql: parse.sql, types: parse.param_types }
        }
        FrontendEvent::Bind(bind) => {
            let mut params = BindParams::default();
            set_params(&bind, &mut params);
            Message::Bind { params, portal: bind.portal, statement: bind.statement.to_string() }
        }
        FrontendEvent::Execute(execute) => Message::Execute {
            portal: execute.portal,
            max_rows: execute.max_rows.map_or(0, u64::from),
        },

        FrontendEvent::Describe(Target::Statement(name)) => Message::DescribeStatement(name),
        FrontendEvent::Describe(Target::Portal(name)) => Message::DescribePortal(name),
        FrontendEvent::Close(Target::Statement(name)) => Message::CloseStatement(name),
        FrontendEvent::Close(Target::Portal(name)) => Message::ClosePortal(name),
        _ => return None,
    })
}

fn logged<T>(outcome: SqlResult<T>, session: &Session, failed: Failed<'_>) -> SqlResult<T> {
    outcome.inspect_err(|error| session.log_error(error, failed))
}

async fn fail(error: &SqlError, session: &mut Session, client: &mut Client) {
    session.fail().await;
    report(error, client);
}

fn report(error: &SqlError, client: &mut Client) {
    client.failure = Some(error.code.0);
    client.has_fatal_error |= error.severity == types::Severity::Fatal;
    client.out.error(&errors::fields(error));

    // From now on the input drops all messages up to Sync.
    client.input.statement_failed();
}

/// Handles one message of the extended protocol. After an error the messages up to Sync are
/// dropped.
async fn step(event: FrontendEvent, session: &mut Session, client: &mut Client) -> SqlResult<()> {
    match event {
        FrontendEvent::Parse(parse) => {
            let parsed = session.parse(&parse.name, &parse.sql, &parse.param_types).await;
            logged(parsed, session, Failed::Text(&parse.sql))?;
            client.out.parse_complete();
        }
        FrontendEvent::Bind(bind) => {
            set_params(&bind, &mut client.bind);
            let bound = session.bind(&bind.portal, &bind.statement, &client.bind).await;
            let bound = logged(bound, session, Failed::Prepared(&bind.statement));

            // The values would keep the input buffer from serving again.
            client.input.recycle(bind);
            client.bind.params.clear();
            client.bind.params.shrink_to(KEPT_PARAMS_MAX);
            bound?;
            client.out.bind_complete();
        }
        FrontendEvent::Describe(target) => describe(target, session, client).await?,
        FrontendEvent::Execute(execute) => {
            // If Sync is the next message, the session can commit together with the statement.
            let sync_follows = client.sync_follows();
            let max_rows = execute.max_rows.map_or(0, u64::from);
            let executed = session.execute(&execute.portal, max_rows, sync_follows, client).await;
            logged(executed, session, Failed::Last)?;
        }
        FrontendEvent::Close(target) => {
            match target {
                Target::Statement(name) => session.close_statement(&name),
                Target::Portal(name) => session.close_portal(&name),
            }
            client.out.close_complete();
        }
        // The client had sent these before it learned that its COPY has failed. PostgreSQL drops
        // them too.
        FrontendEvent::CopyData(_) | FrontendEvent::CopyDone | FrontendEvent::CopyFail(_) => {}
        other => return Err(SqlError::internal(format!("unexpected message {other:?}"))),
    }
    Ok(())
}

/// Sends the parameters and columns of a statement, or the columns of a portal.
async fn describe(target: Target, session: &mut Session, client: &mut Client) -> SqlResult<()> {
    match target {
        Target::Statement(name) => {
            let description = session.describe_statement(&name).await;
            let description = logged(description, session, Failed::Prepared(&name))?;
            // A statement has at most 65535 parameters.
            let _ = client.out.parameter_description(&description.params);
            match description.fields {
                // Only Bind chooses the formats. Until then PostgreSQL reports text for all columns.
                Some(fields) => client.row_description(&fields, &[]),
                None => client.out.no_data(),
            }
        }
        Target::Portal(name) => {
            let description = session.describe_portal(&name)?;
            match description.fields {
                Some(fields) => client.row_description(&fields, &description.formats),
                None => client.out.no_data(),
            }
        }
    }
    Ok(())
}

/// Sends the error of a statement, if there is one, and tells the input side about it.
pub(super) fn settle(outcome: SqlResult<()>, client: &mut Client) {
    if let Err(error) = outcome {
        report(&error, client);
    }
}

/// Converts the parameters of a Bind message for the session.
fn set_params(bind: &Bind, out: &mut BindParams) {
    set_values(&bind.params, out);

    // Convert the codes as given: the session checks their number against the columns.
    let given = &bind.result_formats;
    out.result_formats.clear();
    out.result_formats.extend((0..given.given()).map(|i| format(given.of(i))));
}

/// Parameters of a statement, or arguments of a function.
fn set_values(params: &Params, out: &mut BindParams) {
    out.param_formats.clear();
    out.param_formats.extend((0..params.len()).map(|i| format(params.format(i))));
    out.params.clear();
    out.params.extend((0..params.len()).map(|i| params.bytes(i)));
}

fn format(format: wire::Format) -> Format {
    match format {
        wire::Format::Text => Format::Text,
        wire::Format::Binary => Format::Binary,
    }
}

/// The status byte of ReadyForQuery.
pub(super) fn status(session: &Session) -> TransactionStatus {
    match session.status() {
        TxnStatus::Idle => TransactionStatus::Idle,
        TxnStatus::InTransaction => TransactionStatus::Transaction,
        TxnStatus::Failed => TransactionStatus::Error,
    }
}
