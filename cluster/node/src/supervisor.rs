//! Keeps background loops running: a panic is logged and counted, and the loop starts again after a backoff.
//!
//! A loop starts again from its beginning, so it must keep nothing that it cannot rebuild.

use base::{BoxFuture, Clock};
use futures::FutureExt;
use parking_lot::Mutex;
use sql::monitor::LoopStatus;
use std::any::Any;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::sync::Arc;
use std::time::Duration;

/// The pause before a restart. It doubles with each panic, until a round succeeds.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(30);

/// An error may quote keys of any length.
const ERROR_CHARS_MAX: usize = 500;

const INJECTED: &str = "injected by a test";

/// What happens after a panic that no test has injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PanicPolicy {
    Restart,
    /// It unwinds further, so that the simulator counts it as a violation.
    Propagate,
}

/// The background loops of one process.
pub struct Supervisor {
    clock: Arc<dyn Clock>,
    policy: PanicPolicy,
    loops: Mutex<BTreeMap<&'static str, Reporter>>,
}

/// Through this a loop tells how each of its rounds has ended.
#[derive(Clone)]
pub struct Reporter {
    name: &'static str,
    clock: Arc<dyn Clock>,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    status: LoopStatus,
    backoff: Duration,
    must_panic: bool,
}

type Body = Box<dyn Fn(Reporter) -> BoxFuture<'static, ()> + Send + Sync>;

impl Supervisor {
    pub fn new(clock: Arc<dyn Clock>, policy: PanicPolicy) -> Arc<Supervisor> {
        Arc::new(Supervisor { clock, policy, loops: Mutex::default() })
    }

    /// Runs a loop in the background until it returns. Each of its starts gets a clone of `input`.
    pub fn spawn<I, F>(
        &self,
        name: &'static str,
        input: I,
        body: impl Fn(I, Reporter) -> F + Send + Sync + 'static,
    ) where
        I: Clone + Send + Sync + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        self.supervise(name, Box::new(move |reporter| Box::pin(body(input.clone(), reporter))));
    }

    fn supervise(&self, name: &'static str, body: Body) {
        let reporter = Reporter { name, clock: self.clock.clone(), state: Arc::default() };
        reporter.state.lock().status.name = name.to_owned();
        let earlier = self.loops.lock().insert(name, reporter.clone());
        assert!(earlier.is_none(), "two loops are named {name}");

        let policy = self.policy;
        self.clock.spawn(Box::pin(async move {
            loop {
                let run = AssertUnwindSafe(async { body(reporter.clone()).await });
                let Err(panic) = run.catch_unwind().await else { return };
                if policy == PanicPolicy::Propagate && message(&*panic) != INJECTED {
                    resume_unwind(panic);
                }

                let backoff = reporter.record_panic(message(&*panic));
                reporter.clock.sleep(backoff).await;
            }
        }));
    }

    /// All loops, by name.
    pub fn statuses(&self) -> Vec<LoopStatus> {
        self.loops.lock().values().map(|reporter| reporter.state.lock().status.clone()).collect()
    }

    /// For tests: every loop panics at the end of its next round.
    pub fn inject_panics(&self) {
        self.loops.lock().values().for_each(|reporter| reporter.state.lock().must_panic = true);
    }
}

impl Reporter {
    /// A round has ended.
    pub fn report(&self, outcome: Result<(), impl Display>) {
        self.record(outcome.err().map(|error| error.to_string()));
    }

    /// A round has ended well, or had nothing to do.
    pub fn succeed(&self) {
        self.record(None);
    }

    fn record(&self, error: Option<String>) {
        let mut state = self.state.lock();
        if std::mem::take(&mut state.must_panic) {
            panic!("{INJECTED}");
        }

        if let Some(error) = error {
            tracing::debug!(name = self.name, %error, "a round of a background loop has failed");
            state.status.last_error = Some(self.dated(&error));
        } else {
            state.status.last_success = Some(self.clock.wall_millis());
            state.backoff = Duration::ZERO;
        }
    }

    /// Returns the pause before the restart.
    fn record_panic(&self, panic: &str) -> Duration {
        tracing::error!(
            name = self.name,
            panic,
            "a background loop has panicked and will start again"
        );
        let mut state = self.state.lock();
        state.status.panics += 1;
        state.status.last_error = Some(self.dated(&format!("panic: {panic}")));
        state.backoff = (state.backoff * 2).clamp(BACKOFF_MIN, BACKOFF_MAX);
        state.backoff
    }

    fn dated(&self, error: &str) -> (u64, String) {
        (self.clock.wall_millis(), error.chars().take(ERROR_CHARS_MAX).collect())
    }
}

fn message(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message")
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::MonoTime;

    /// Runs a task at once, and notes its pauses in milliseconds instead of waiting.
    #[derive(Default)]
    struct Pauses(Mutex<Vec<u64>>);

    impl Clock for Pauses {
        fn now(&self) -> MonoTime {
            MonoTime(0)
        }

        fn wall_micros(&self) -> u64 {
            self.0.lock().iter().sum::<u64>() * 1000
        }

        fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
            self.0.lock().push(duration.as_millis() as u64);
            Box::pin(async {})
        }

        fn spawn(&self, future: BoxFuture<'static, ()>) {
            futures::executor::block_on(future);
        }
    }

    /// A loop that panics in its first twelve starts, in the last of them after a good round.
    fn run(policy: PanicPolicy) -> (Vec<u64>, LoopStatus) {
        let clock = Arc::new(Pauses::default());
        let supervisor = Supervisor::new(clock.clone(), policy);
        supervisor.spawn("faulty", clock.clone(), |clock, reporter| async move {
            let start = clock.0.lock().len();
            if start == 11 {
                reporter.succeed();
            }
            assert!(start > 11, "start {start}");
        });

        let pauses = clock.0.lock().clone();
        (pauses, supervisor.statuses().remove(0))
    }

    #[test]
    fn the_backoff_grows_until_a_round_succeeds() {
        let (pauses, status) = run(PanicPolicy::Restart);
        assert_eq!(
            pauses,
            [100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000, 30_000, 100]
        );
        assert_eq!((status.panics, status.last_success), (12, Some(111_100)));
        assert_eq!(status.last_error, Some((111_100, "panic: start 11".into())));
    }

    #[test]
    #[should_panic(expected = "start 0")]
    fn a_panic_can_be_propagated() {
        run(PanicPolicy::Propagate);
    }
}
