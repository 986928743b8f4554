//! Lets the world go on.

use super::Executor;
use rand::RngExt;
use std::task::{Context, Poll};

/// Polls at one moment after which the world counts as spinning.
const POLLS_AT_ONE_MOMENT_MAX: u64 = 2_000_000;

impl Executor {
    /// Runs until this moment, or until nothing can happen any more.
    pub fn run_until(&self, until: u64) {
        self.run_while(|now| now < until);
    }

    /// Runs while the condition on the time holds and something can happen.
    pub fn run_while(&self, goes_on: impl Fn(u64) -> bool) {
        loop {
            self.run_ready();
            let mut state = self.state.lock();
            let Some((&at, _)) = state.events.first_key_value() else { return };
            if !goes_on(at.0) {
                return;
            }

            // Nothing can happen before the next event, so the time jumps there.
            state.now = state.now.max(at.0);
            let event = state.events.remove(&at);
            // Not under the lock: the event may use the world.
            drop(state);
            if let Some(event) = event {
                event();
            }
        }
    }

    fn run_ready(&self) {
        let mut polls = 0;
        loop {
            let task = {
                let mut queue = self.ready.queue.lock();
                if queue.is_empty() {
                    return;
                }
                let count = queue.len();

                // Real threads may run tasks in any order, so chance decides here.
                let pick = self.random(|rng| rng.random_range(0..count));
                queue.swap_remove(pick)
            };
            self.poll(task);
            polls += 1;
            assert!(polls < POLLS_AT_ONE_MOMENT_MAX, "the world is spinning at {}", self.now());
        }
    }

    fn poll(&self, id: u64) {
        let mut guard = self.state.lock();
        let state = &mut *guard;
        let Some(task) = state.tasks.get_mut(&id) else { return };
        // These tasks run when their owner goes on.
        if let Some(pause) = state.paused.get_mut(&task.owner) {
            pause.woken.insert(id);
            return;
        }

        let Some(mut future) = task.future.take() else { return };
        let waker = task.waker.clone();
        state.trace.step(id);

        // The task asks for the time and for chance while it runs, and needs the lock for that.
        drop(guard);
        let result = future.as_mut().poll(&mut Context::from_waker(&waker));

        let mut state = self.state.lock();
        // It may have been killed while it ran.
        if let Some(task) = state.tasks.get_mut(&id) {
            match result {
                Poll::Pending => {
                    task.future = Some(future);
                    return;
                }
                Poll::Ready(()) => drop(state.tasks.remove(&id)),
            }
        }

        // Not under the lock: the destructor may spawn and schedule.
        drop(state);
        drop(future);
    }
}
