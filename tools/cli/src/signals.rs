//! Signals from the operating system, and to child processes.

use crate::exit::Failure;
use futures::future::select_all;
use std::io::Read;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::oneshot;

/// The events that stop this process in an orderly way. Created early at the start: a signal that
/// arrives during the start is not lost.
pub struct StopSignal {
    signals: Vec<Signal>,
    /// Completes when the parent process has exited.
    orphaned: Option<oneshot::Receiver<()>>,
}

impl StopSignal {
    /// Stops at SIGINT or SIGTERM.
    pub fn by_signal() -> Result<StopSignal, Failure> {
        StopSignal::by(&[SignalKind::interrupt(), SignalKind::terminate()])
    }

    /// Stops at SIGINT or SIGTERM, or when the terminal is closed.
    pub fn by_signal_or_hangup() -> Result<StopSignal, Failure> {
        StopSignal::by(&[SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()])
    }

    fn by(kinds: &[SignalKind]) -> Result<StopSignal, Failure> {
        let signals: Result<Vec<Signal>, Failure> = kinds.iter().map(|kind| watch(*kind)).collect();
        Ok(StopSignal { signals: signals?, orphaned: None })
    }

    /// Stops also when standard input ends. The parent process holds the other end of it, so it
    /// ends with the parent, even if that is killed.
    pub fn or_with_parent(mut self) -> Result<StopSignal, Failure> {
        let (sender, receiver) = oneshot::channel();
        // Read on a thread outside of the runtime: the runtime could not end before the read
        // returns.
        let reader = std::thread::Builder::new().name("parent".into()).spawn(move || {
            let mut byte = [0];
            while std::io::stdin().read(&mut byte).is_ok_and(|count| count > 0) {}
            // Sending fails when the process is ending for another reason already.
            let _ = sender.send(());
        });
        reader.map_err(|e| Failure::new(format!("cannot start threads: {e}")))?;
        self.orphaned = Some(receiver);
        Ok(self)
    }

    /// Waits for the first of these events.
    pub async fn received(&mut self) {
        let signals = select_all(self.signals.iter_mut().map(|signal| Box::pin(signal.recv())));
        match &mut self.orphaned {
            Some(orphaned) => tokio::select! {
                _ = signals => {}
                // A receiver must not be polled again.
                _ = orphaned => self.orphaned = None,
            },
            None => drop(signals.await),
        }
    }
}

/// SIGHUP, which from now on no longer ends the process.
pub fn hangups() -> Result<Signal, Failure> {
    watch(SignalKind::hangup())
}

fn watch(kind: SignalKind) -> Result<Signal, Failure> {
    signal(kind).map_err(|e| Failure::new(format!("cannot watch for signals: {e}")))
}

/// Asks a child process to stop.
pub fn terminate(pid: u32) {
    if let Some(pid) = i32::try_from(pid).ok().and_then(rustix::process::Pid::from_raw) {
        // Sending fails if the process has exited already.
        let _ = rustix::process::kill_process(pid, rustix::process::Signal::TERM);
    }
}
