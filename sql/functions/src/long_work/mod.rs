//! Calls that may take long. A cancelled statement must not wait for them.
//!
//! There are two ways. A loop of our own counts its [`Steps`] and asks now and then whether it
//! should end. Other work has no such place: if its [`effort`] is large, it runs on another thread,
//! which the session can leave behind ([`offload`]).

mod demand;
mod effort;
mod size;

pub use demand::reserve_call;
pub use effort::{Effort, effort, is_small_throughout};
pub use size::{is_huge, is_large};

use crate::declare::Args;
use crate::{Call, FunctionEnv, Value, waiter_interrupted};
use std::cell::Cell;
use std::sync::mpsc;
use types::memory::{estimated_size, reserve};
use types::size_limits::{HUGE_BYTES, LARGE_BYTES};
use types::{Datum, Settings, SqlError, SqlResult, SqlType, oid};

/// Steps between two questions whether the statement should end.
const STEPS_BETWEEN_CHECKS: usize = 16 << 10;

/// Counts the steps of a search.
#[derive(Default)]
pub(crate) struct Steps(Cell<usize>);

impl Steps {
    /// Fails once the statement should end.
    #[inline]
    pub(crate) fn add(&self, steps: usize) -> SqlResult<()> {
        self.0.set(self.0.get() + steps);
        if self.0.get() < STEPS_BETWEEN_CHECKS {
            return Ok(());
        }
        self.0.set(0);
        waiter_interrupted().map_or(Ok(()), Err)
    }
}

/// Runs `work` on another thread. Fails at once when the statement should end; the other thread
/// then frees the result.
pub fn offload<T: Send + 'static>(
    env: &dyn FunctionEnv,
    work: impl FnOnce() -> SqlResult<T> + Send + 'static,
) -> SqlResult<T> {
    let (sender, receiver) = mpsc::channel();
    env.offload(Box::new(move || {
        // A session that was interrupted does not wait.
        let _ = sender.send(work());
    }))?;
    receiver.try_recv().map_err(|_| SqlError::internal("a computation ended without a result"))?
}

/// Moves `target` to another thread for a long change, and back. After an error it is empty.
pub fn offload_change<T: Default + Send + 'static, R: Send + 'static>(
    env: &dyn FunctionEnv,
    target: &mut T,
    change: impl FnOnce(&mut T) -> SqlResult<R> + Send + 'static,
) -> SqlResult<R> {
    let mut moved = std::mem::take(target);
    let (result, changed) = offload(env, move || Ok((change(&mut moved)?, moved)))?;
    *target = changed;
    Ok(result)
}

/// Gives `bytes` to `append` part by part, and fails between two parts if the statement should end.
/// The caller reserves the room before, or growing would copy all earlier parts at once.
pub fn copy_in_parts(bytes: &[u8], mut append: impl FnMut(&[u8])) -> SqlResult<()> {
    let steps = Steps::default();
    for part in bytes.chunks(LARGE_BYTES) {
        steps.add(part.len())?;
        append(part);
    }
    Ok(())
}

/// Makes a result of about `bytes`, for a function whose arguments may be small, such as `repeat`.
pub(crate) fn make_result(
    env: &dyn FunctionEnv,
    bytes: usize,
    make: impl FnOnce() -> SqlResult<Datum> + Send + 'static,
) -> SqlResult<Datum> {
    if bytes < HUGE_BYTES {
        return make();
    }

    // The result is copied into a value, and most uses copy it again.
    let reserved = reserve(bytes.saturating_mul(3))?;
    offload(env, move || {
        let _reserved = reserved;
        make()
    })
}

/// The same for a text that `write` makes of the arguments.
pub(crate) fn make_text<'a>(
    Call { args, context, out }: Call<'a>,
    bytes: usize,
    write: fn(Args<'_>, &mut String) -> SqlResult<()>,
) -> SqlResult<Value<'a>> {
    if bytes < HUGE_BYTES {
        out.reserve(bytes);
        write(args, out)?;
        return Ok(Value::Text(out));
    }

    let args = args.to_datums();
    let make = move || {
        let mut out = String::with_capacity(bytes);
        write(Args::Row(&args), &mut out)?;
        crate::native::text(out)
    };
    make_result(context.env, bytes, make).map(Value::from)
}

/// Converts a value to another type. A large one is converted on another thread.
#[inline]
pub fn cast_value(
    value: Datum,
    (from, to): (SqlType, SqlType),
    explicit: bool,
    settings: &Settings,
    env: &dyn FunctionEnv,
) -> SqlResult<Datum> {
    if !is_large(&value) || may_run_user_code(to) {
        return types::cast::cast(value, from, to, explicit, settings);
    }
    let settings = settings.clone();
    offload(env, move || {
        let _reserved = reserve(estimated_size(&value))?;
        types::cast::cast(value, from, to, explicit, &settings)
    })
}

/// True if making a value of this type may call functions of users, which must end with their
/// statement. The condition of a domain may do so, and the fields of a row may be domains.
pub fn may_run_user_code(result: SqlType) -> bool {
    types::is_defined(result.oid) || matches!(result.oid, oid::RECORD | oid::RECORD_ARRAY)
}
