//! Aggregates that copy their input: with large values they work on another thread.

use crate::long_work::{is_large, may_run_user_code, offload_change};
use crate::{AggState, EvalContext};
use std::cell::RefCell;
use types::memory::{check, estimated_size, reserve};
use types::size_limits::HUGE_BYTES;
use types::{Datum, SqlResult};

/// A state that takes a large value, and makes a large result, on another thread. A cancelled
/// session does not wait for that. The cell lets the state go there in [`AggState::finish`] too.
#[derive(Default)]
pub(super) struct Offloaded<S>(RefCell<S>);

impl<S: AggState + Default + 'static> AggState for Offloaded<S> {
    fn update(&mut self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<()> {
        let state = self.0.get_mut();
        if !args.iter().any(is_large) {
            // A batch of smaller values may be gigabytes too.
            check()?;
            return state.update(args, context);
        }
        let args = args.to_vec();
        run(state, context, move |state, context| {
            let _reserved = reserve(2 * args.iter().map(estimated_size).sum::<usize>())?;
            state.update(&args, context)
        })
    }

    fn finish(&self, context: &EvalContext<'_>) -> SqlResult<Datum> {
        let state = &mut *self.0.borrow_mut();
        if state.memory() < HUGE_BYTES {
            return state.finish(context);
        }
        run(state, context, |state, context| {
            let _reserved = reserve(state.memory())?;
            state.finish(context)
        })
    }

    fn memory(&self) -> usize {
        self.0.borrow().memory()
    }
}

/// Does one step of an aggregate on another thread, with a copy of the context.
fn run<S: Default + Send + 'static, T: Send + 'static>(
    state: &mut S,
    context: &EvalContext<'_>,
    step: impl FnOnce(&mut S, &EvalContext<'_>) -> SqlResult<T> + Send + 'static,
) -> SqlResult<T> {
    let result = context.return_type;
    if may_run_user_code(result) {
        return step(state, context);
    }

    let (settings, types) = (context.settings.clone(), context.arg_types.to_vec());
    let session = context.env.for_other_thread();
    offload_change(context.env, state, move |state| {
        step(state, &EvalContext::new(&settings, &*session).typed(&types, result))
    })
}
