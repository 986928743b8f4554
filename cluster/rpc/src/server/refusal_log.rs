//! Logs refused connections. A refused node tries again several times a second, and anyone who reaches
//! the port could fill the disk, so repetitions are left out.

use crate::handshake::Refusal;
use parking_lot::Mutex;
use std::collections::HashSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::time::Instant;

/// Within this time each address is logged once for each reason.
const PERIOD: Duration = Duration::from_secs(60);

/// Most lines in a period.
const LINES_MAX: usize = 100;

/// The refusals that were logged lately.
pub(super) struct RefusalLog(Mutex<Period>);

struct Period {
    start: Instant,
    logged: HashSet<(IpAddr, String)>,
}

impl RefusalLog {
    pub(super) fn new() -> RefusalLog {
        RefusalLog(Mutex::new(Period { start: Instant::now(), logged: HashSet::new() }))
    }

    pub(super) fn note(&self, address: SocketAddr, refusal: &Refusal) {
        // Nodes that start together cause these, and so do checks of the port.
        if let Refusal::Other(_) = refusal {
            return tracing::info!(%address, %refusal, "connection refused");
        }

        let mut period = self.0.lock();
        if period.start.elapsed() >= PERIOD {
            *period = Period { start: Instant::now(), logged: HashSet::new() };
        }
        let has_room = period.logged.len() < LINES_MAX;
        if has_room && period.logged.insert((address.ip(), refusal.to_string())) {
            tracing::warn!(target: "audit", %address, %refusal, "RPC connection refused");
        }
    }
}
