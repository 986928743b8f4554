//! Runs everything on one thread, in an order that a seed decides.
//!
//! The world is a set of tasks and a queue of events in virtual time. As long as a task is ready,
//! one of the ready ones is picked at random and polled; when all of them wait, time jumps to the
//! next event. **Nothing else makes anything happen**, so the seed and the code decide every step.

mod run;
mod task;

use crate::trace::Trace;
use base::BoxFuture;
use parking_lot::Mutex;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::task::Wake;
use std::time::Duration;
use task::{Pause, Ready, Task, TaskWaker};

/// Whose task it is: a life of a node, or the world outside (0).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Owner(pub u64);

impl Owner {
    /// Clients, faults and checks.
    pub const OUTSIDE: Owner = Owner(0);
}

type Event = Box<dyn FnOnce() + Send>;

struct State {
    now: u64,
    rng: ChaCha8Rng,
    tasks: BTreeMap<u64, Task>,
    next_task: u64,
    events: BTreeMap<(u64, u64), Event>,
    next_event: u64,
    dead: BTreeSet<Owner>,
    /// Owners whose tasks are not polled for now.
    paused: BTreeMap<Owner, Pause>,
    /// How long owners were paused before.
    paused_nanos: BTreeMap<Owner, u64>,
    next_owner: u64,
    trace: Trace,
}

/// The world's time, tasks and chance. Clones are the same world.
#[derive(Clone)]
pub struct Executor {
    state: Arc<Mutex<State>>,
    ready: Arc<Ready>,
}

impl Executor {
    /// A world in which nothing has happened yet.
    pub fn new(seed: u64) -> Executor {
        let state = State {
            now: 0,
            // All chance comes from here, so that a seed always gives the same run.
            rng: ChaCha8Rng::seed_from_u64(seed),
            tasks: BTreeMap::new(),
            next_task: 1,
            events: BTreeMap::new(),
            next_event: 1,
            dead: BTreeSet::new(),
            paused: BTreeMap::new(),
            paused_nanos: BTreeMap::new(),
            next_owner: 1,
            trace: Trace::new(seed),
        };
        Executor { state: Arc::new(Mutex::new(state)), ready: Arc::default() }
    }

    /// Nanoseconds since the beginning.
    pub fn now(&self) -> u64 {
        self.state.lock().now
    }

    /// Draws from the world's chance.
    pub fn random<T>(&self, draw: impl FnOnce(&mut ChaCha8Rng) -> T) -> T {
        draw(&mut self.state.lock().rng)
    }

    /// True with this probability.
    pub fn chance(&self, probability: f64) -> bool {
        self.random(|rng| rng.random_bool(probability.clamp(0.0, 1.0)))
    }

    /// One of some things.
    pub fn pick<T: Clone>(&self, things: &[T]) -> T {
        things[self.random(|rng| rng.random_range(0..things.len()))].clone()
    }

    /// A duration between two bounds.
    pub fn between(&self, low: Duration, high: Duration) -> Duration {
        let (low, high) = (low.as_nanos() as u64, high.as_nanos() as u64);
        Duration::from_nanos(self.random(|rng| rng.random_range(low..=high.max(low))))
    }

    /// Notes something that happened.
    pub fn note(&self, what: impl FnOnce() -> String) {
        let mut state = self.state.lock();
        let now = state.now;
        state.trace.note(now, what);
    }

    /// Leaves the mark of bytes that cross the network in the fingerprint.
    pub(crate) fn mark(&self, bytes: &[u8]) {
        self.state.lock().trace.content(bytes);
    }

    /// Prints something if all details were asked for; leaves no mark in the fingerprint.
    pub fn detail(&self, what: impl FnOnce() -> String) {
        let state = self.state.lock();
        state.trace.detail(state.now, what);
    }

    /// Fingerprint of everything that has happened.
    pub fn trace_hash(&self) -> u64 {
        self.state.lock().trace.hash()
    }

    /// An owner whose tasks can be killed together.
    pub fn new_owner(&self) -> Owner {
        let mut state = self.state.lock();
        state.next_owner += 1;
        Owner(state.next_owner)
    }

    /// Starts a task; a dead owner's is dropped.
    pub fn spawn(&self, owner: Owner, future: BoxFuture<'static, ()>) {
        let mut state = self.state.lock();
        if state.dead.contains(&owner) {
            // Not under the lock: the destructor may spawn and schedule.
            drop(state);
            drop(future);
            return;
        }

        let id = state.next_task;
        state.next_task += 1;
        let waker = Arc::new(TaskWaker { task: id, ready: self.ready.clone() });
        let task = Task { owner, future: Some(future), waker: waker.clone().into() };
        state.tasks.insert(id, task);
        drop(state);
        waker.wake();
    }

    /// Kills an owner and all its tasks.
    pub fn kill(&self, owner: Owner) {
        let mut state = self.state.lock();
        state.dead.insert(owner);
        state.paused.remove(&owner);
        let doomed: Vec<u64> =
            state.tasks.iter().filter(|(_, task)| task.owner == owner).map(|(id, _)| *id).collect();
        let doomed: Vec<Task> =
            doomed.into_iter().filter_map(|id| state.tasks.remove(&id)).collect();
        drop(state);
        // Their destructors may spawn and schedule.
        drop(doomed);
    }

    /// Drops all tasks and events.
    pub(crate) fn end(&self) {
        loop {
            let mut state = self.state.lock();
            let tasks = std::mem::take(&mut state.tasks);
            let events = std::mem::take(&mut state.events);
            drop(state);
            if tasks.is_empty() && events.is_empty() {
                return;
            }
            // Their destructors may spawn and schedule.
            drop((tasks, events));
        }
    }

    /// Stops an owner's tasks where they are, as SIGSTOP does; time goes on.
    pub(crate) fn pause(&self, owner: Owner) {
        let mut state = self.state.lock();
        let pause = Pause { since: state.now, woken: BTreeSet::new() };

        // A second pause does not change when the first one has begun.
        state.paused.entry(owner).or_insert(pause);
    }

    /// Lets an owner's tasks go on.
    pub(crate) fn resume(&self, owner: Owner) {
        let mut state = self.state.lock();
        let Some(pause) = state.paused.remove(&owner) else { return };
        let now = state.now;
        *state.paused_nanos.entry(owner).or_default() += now - pause.since;
        self.ready.queue.lock().extend(pause.woken);
    }

    /// Nanoseconds since the beginning in which the owner was not paused.
    pub(crate) fn time_of(&self, owner: Owner) -> u64 {
        let state = self.state.lock();
        state.now - state.paused_nanos.get(&owner).copied().unwrap_or_default()
    }

    /// Is it alive?
    pub fn is_alive(&self, owner: Owner) -> bool {
        !self.state.lock().dead.contains(&owner)
    }

    /// Lets something happen after this long.
    pub fn after(&self, delay: Duration, event: impl FnOnce() + Send + 'static) {
        let mut state = self.state.lock();

        // The number keeps events of the same moment apart, and in the order of these calls.
        let at = (state.now + delay.as_nanos() as u64, state.next_event);
        state.next_event += 1;
        state.events.insert(at, Box::new(event));
    }

    /// Ends after this long.
    pub fn sleep(&self, delay: Duration) -> BoxFuture<'static, ()> {
        let (sender, receiver) = futures::channel::oneshot::channel::<()>();
        self.after(delay, move || {
            // The task that waited may be gone.
            let _ = sender.send(());
        });
        Box::pin(async move {
            let _ = receiver.await;
        })
    }
}

#[cfg(test)]
mod tests;
