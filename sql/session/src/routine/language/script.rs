//! The scripts of extensions. Their statements run as those of a volatile function in SQL do.

use super::Call;
use super::cache::current_view;
use super::enter::Entry;
use super::plpgsql::added;
use super::statement::{Cached, run_statement};
use crate::common::quote::identifier;
use crate::prepare::classify::{Class, classify};
use crate::prepare::text::parse_dynamic;
use crate::state::running_script::RunningScript;
use crate::state::session_state::SessionState;
use crate::transaction::Transaction;
use base::BoxFuture;
use catalog::Oid;
use plan::HostFunction;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use types::{Severity, SqlError, SqlResult, SqlType, oid};

/// A script, and what holds while it runs.
pub struct ScriptRun<'a> {
    pub script: RunningScript,
    pub file: &'a str,
    pub text: &'a str,
    /// The schema of the extension, and those of the extensions that it requires.
    pub schemas: Vec<&'a str>,
    /// The role that runs it, if not the session's.
    pub role: Option<Oid>,
}

#[inline(never)]
pub fn run_script<'f>(
    shared: &'f Arc<SessionState>,
    tx: &'f mut Transaction,
    run: ScriptRun<'f>,
) -> BoxFuture<'f, SqlResult<()>> {
    Box::pin(async move {
        let catalog = current_view(shared, tx).catalog.clone();
        let entry = Entry {
            name: run.file,
            catalog: &catalog,
            owner: run.role,
            settings: settings(shared, &run),
            is_procedure: false,
            is_fresh: true,
        };
        let mut transaction = entry.enter_in_command(shared, tx)?;
        let _running = shared.begin_script(run.script);

        let function = HostFunction::new("", run.file, &[], SqlType::new(oid::VOID));
        let mut call =
            Call { shared, transaction: &mut transaction, function: &function, args: Arc::new([]) };
        let earlier = shared.notices.lock().len();
        let done = run_all(&mut call, &run).await;
        drop_unwanted_notices(shared, earlier);
        done
    })
}

fn settings(shared: &SessionState, run: &ScriptRun<'_>) -> Vec<(String, String)> {
    // With `pg_temp` at the end, no temporary object of the session takes the place of another.
    let path =
        run.schemas.iter().map(|name| identifier(name).to_string()).chain(["pg_temp".to_owned()]);
    let mut settings = vec![
        ("search_path".to_owned(), path.collect::<Vec<_>>().join(", ")),
        ("check_function_bodies".to_owned(), "off".to_owned()),
    ];
    if shared.guc.lock().derived().wants(Severity::Notice) {
        settings.push(("client_min_messages".to_owned(), "warning".to_owned()));
    }
    settings
}

async fn run_all(call: &mut Call<'_>, run: &ScriptRun<'_>) -> SqlResult<()> {
    // A position would be taken for one in the client's statement.
    let in_script = |mut error: SqlError, byte: usize| {
        let line = run.text.bytes().take(byte).filter(|byte| *byte == b'\n').count() + 1;
        error.position = None;
        added(error, &format!("extension script file \"{}\", near line {line}", run.file))
    };
    let statements = parse_dynamic(call.shared, run.text).await.map_err(|error| {
        let letter = error
            .position
            .and_then(|at| run.text.char_indices().nth((at as usize).saturating_sub(1)));
        in_script(error, letter.map_or(run.text.len(), |(byte, _)| byte))
    })?;

    // Each is read again from a text of its own, because DDL takes time for the length of its text.
    for range in statements.into_iter().map(|parsed| parsed.text).collect::<Vec<_>>() {
        let done = run_one(call, &run.text[range.clone()]).await;
        done.map_err(|error| in_script(error, range.start))?;
    }
    Ok(())
}

async fn run_one(call: &mut Call<'_>, text: &str) -> SqlResult<()> {
    call.shared.interrupted().map_or(Ok(()), Err)?;
    base::yield_if_due(|| call.shared.is_time_slice_over()).await;

    let statements = parse_dynamic(call.shared, text).await?;
    if statements.iter().any(|parsed| classify(&parsed.ast) == Class::Transaction) {
        return Err(SqlError::not_supported(
            "transaction control statements are not allowed within an extension script",
        ));
    }
    let cached = Cached::new(text, statements);
    for at in 0..cached.len() {
        run_statement(call, &cached, at).await?;
    }
    Ok(())
}

/// Notices are filtered when they are sent, and `client_min_messages` is the session's again by then.
fn drop_unwanted_notices(shared: &SessionState, earlier: usize) {
    let first = earlier.max(shared.notices_sent.load(Ordering::Relaxed));
    let mut later = {
        let mut notices = shared.notices.lock();
        let first = first.min(notices.len());
        notices.split_off(first)
    };
    later.retain(|notice| shared.guc.lock().derived().wants(notice.severity));
    shared.notices.lock().extend(later);
}
