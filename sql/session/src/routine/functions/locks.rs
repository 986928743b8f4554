//! `pg_advisory_lock` and its kin.

use super::int_arg;
use crate::locks::advisory::{self, Request};
use crate::resolve::statement_context::StatementContext;
use catalog::advisory::AdvisoryKey;
use types::{Datum, SqlResult};

/// Calls one of them; `None` for other names.
pub(super) async fn call(
    view: &StatementContext,
    name: &str,
    args: &[Datum],
) -> Option<SqlResult<Datum>> {
    let what = name.strip_prefix("pg_")?;
    if what == "advisory_unlock_all" {
        return Some(advisory::unlock_all(&view.shared).await.map(|()| super::void()));
    }

    // The names are put together: `pg_[try_]advisory_[xact_]lock[_shared]`, and `unlock` in the
    // same way.
    let (waits, what) = match what.strip_prefix("try_") {
        Some(what) => (false, what),
        None => (true, what),
    };
    let what = what.strip_prefix("advisory_")?;
    let (is_shared, what) = match what.strip_suffix("_shared") {
        Some(what) => (true, what),
        None => (false, what),
    };

    let key = match key(view, args) {
        Ok(key) => key,
        Err(error) => return Some(Err(error)),
    };

    if what == "unlock" {
        return Some(advisory::unlock(&view.shared, key, is_shared).await.map(Datum::Bool));
    }

    // A lock of the session stays after COMMIT, until it is released.
    let for_transaction = match what {
        "lock" => false,
        "xact_lock" => true,
        _ => return None,
    };
    let request = Request { key, is_shared, for_transaction, waits };

    // Functions that wait return void. The `try` functions answer whether they have got the lock.
    let locked = advisory::lock(&view.shared, request).await;
    Some(locked.map(|is_locked| if waits { super::void() } else { Datum::Bool(is_locked) }))
}

/// One number of 64 bits, or two of 32.
fn key(view: &StatementContext, args: &[Datum]) -> SqlResult<AdvisoryKey> {
    let first = int_arg(args, 0)?;
    let (is_pair, number) = match args.len() {
        1 => (false, first),
        _ => (true, first << 32 | i64::from(int_arg(args, 1)? as u32)),
    };
    Ok(AdvisoryKey { database: view.shared.database, is_pair, number })
}
