//! One node's connection to another for requests: made when it is needed, given up when the other
//! side is silent, made anew after a pause. So a host that answers nothing costs time, and one
//! whose process is gone does not.

use super::Network;
use base::{NodeId, limits};
use futures::channel::oneshot;
use std::time::Duration;

/// A connection that is not answered is tried again this often, as TCP does.
const KNOCK: Duration = Duration::from_millis(500);

/// The state of a connection.
pub(super) enum Line {
    /// Until `retry_at` callers are refused at once.
    Down {
        retry_at: u64,
        failures: u32,
    },
    /// These callers learn whether it has worked.
    Opening {
        waiting: Vec<oneshot::Sender<bool>>,
        failures: u32,
    },
    Up,
}

impl Default for Line {
    fn default() -> Line {
        Line::Down { retry_at: 0, failures: 0 }
    }
}

/// What a node that tries to connect finds.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Found {
    Host,
    /// The machine is there, the process is not.
    Refusal,
    Silence,
}

impl Network {
    /// Those to which a node's last attempt to connect has failed.
    pub(crate) fn unreached(&self, from: NodeId) -> Vec<NodeId> {
        let state = self.state.lock();
        let has_failed = |line: &Line| {
            matches!(line, Line::Down { failures: 1.., .. } | Line::Opening { failures: 1.., .. })
        };
        state
            .lines
            .iter()
            .filter(|(way, line)| way.0 == from && has_failed(line))
            .map(|(way, _)| way.1)
            .collect()
    }

    /// True when there is a connection, made now if need be.
    pub(super) async fn connect(&self, from: NodeId, to: NodeId) -> bool {
        let (sender, receiver) = oneshot::channel();
        // Callers that come while a connection is made wait for it together.
        let is_new = {
            let now = self.executor.now();
            let mut state = self.state.lock();
            let line = state.lines.entry((from, to)).or_default();
            match line {
                Line::Up => return true,
                Line::Down { retry_at, .. } if now < *retry_at => return false,
                Line::Down { failures, .. } => {
                    *line = Line::Opening { waiting: vec![sender], failures: *failures };
                    true
                }
                Line::Opening { waiting, .. } => {
                    waiting.push(sender);
                    false
                }
            }
        };

        if is_new {
            // The attempt belongs to the node: the caller may give up before it ends.
            let Some(own) = self.endpoint(from) else { return false };
            let network = self.clone();
            self.executor.spawn(own.owner, Box::pin(async move { network.open(from, to).await }));
        }

        receiver.await.unwrap_or(false)
    }

    async fn open(&self, from: NodeId, to: NodeId) {
        let begun = self.executor.now();
        let found = loop {
            self.executor.sleep(self.delay((from, to))).await;
            let found = self.look_for(from, to);
            let waited = Duration::from_nanos(self.executor.now() - begun);
            if found != Found::Silence || waited >= limits::CONNECT_TIMEOUT {
                break found;
            }
            self.executor.sleep(KNOCK).await;
        };

        // As in the server, the groups of a process that has exited elect new leaders at once.
        if found == Found::Refusal
            && let Some(own) = self.endpoint(from)
        {
            own.node.raft.node_exited(to);
        }

        let waiting = {
            let mut state = self.state.lock();

            // The connection was given up while this task was making it.
            let Some(line) = state.lines.get_mut(&(from, to)) else { return };
            let Line::Opening { waiting, failures } = line else { return };
            let (waiting, failures) = (std::mem::take(waiting), *failures);
            *line = if found == Found::Host { Line::Up } else { self.down(failures) };
            waiting
        };
        for waiter in waiting {
            // A caller that waits no more does not mind.
            let _ = waiter.send(found == Found::Host);
        }
    }

    fn look_for(&self, from: NodeId, to: NodeId) -> Found {
        let state = self.state.lock();
        let is_blocked = |way| state.blocked.contains_key(&way);

        // A handshake needs both directions, and a process that answers.
        if is_blocked((from, to))
            || is_blocked((to, from))
            || state.barred.contains(&(from, to))
            || state.paused.contains_key(&to)
        {
            return Found::Silence;
        }
        if state.endpoints.contains_key(&to) { Found::Host } else { Found::Refusal }
    }

    fn down(&self, failures: u32) -> Line {
        let pause = limits::BACKOFF_MIN * (1 << failures.min(10));
        let retry_at = self.executor.now() + pause.min(limits::BACKOFF_MAX).as_nanos() as u64;
        Line::Down { retry_at, failures: failures + 1 }
    }

    /// Ends connections; their callers learn that their answers are lost.
    pub(super) fn hang_up(&self, is_over: impl Fn((NodeId, NodeId)) -> bool) {
        let (ended, running) = {
            let mut state = self.state.lock();
            let over: Vec<_> = state.lines.keys().filter(|way| is_over(**way)).copied().collect();
            let lines: Vec<_> = over.iter().filter_map(|way| state.lines.remove(way)).collect();
            ((lines, state.calls.end(&over)), state.calls.running_for(&over))
        };
        // Not under the lock: this wakes the callers.
        drop(ended);
        running.into_iter().for_each(|(call, way)| self.cancel(call, way));
    }
}
