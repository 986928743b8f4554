//! The term of a leader: what it knows, and how it begins.

use crate::command::Command;
use crate::deadlock::Detector;
use crate::leases::Leases;
use crate::liveness::Liveness;
use crate::roster;
use crate::service::MetaService;
use crate::service::transaction_ids::IdCounter;
use crate::usage::Usage;
use base::oracle_time::ClockSample;
use base::{KvError, KvResult};

/// Knowledge that a leader collects during its term. It is not replicated.
pub(super) struct Leading {
    pub(super) term: u64,
    pub(super) liveness: Liveness,
    pub(super) leases: Leases,
    pub(super) usage: Usage,
    pub(super) detector: Detector,
    /// The clocks at the begin of the term, until they are recorded.
    pub(super) first_sample: Option<ClockSample>,
    pub(super) ids: IdCounter,
}

impl MetaService {
    /// Makes sure that this process leads, and prepares the term if it is new. Returns the term.
    pub(super) async fn lead(&self) -> KvResult<u64> {
        let term = match self.group.lead(self.clock.now()) {
            Ok(term) => term,
            // Another node leads.
            Err(error @ KvError::MetaNotLeader { leader: Some(_) }) => return Err(error),
            // This process may lead without a valid lease: a quorum has to confirm it.
            Err(_) => self.group.read_index().await?,
        };

        if self.oracle.term() != term {
            self.prepare(term).await?;
        }
        Ok(term)
    }

    /// Prepares a new term: gives an old or new cluster its version and a new one its id, clears the memory of earlier terms, and
    /// starts the oracle above every timestamp that was ever reserved.
    async fn prepare(&self, term: u64) -> KvResult<()> {
        // The version comes first, so no request is answered without it. The floor needs no agreement: this node's majority
        // has barred older programs, or its handshake would have refused them.
        let is_new = self.cluster().is_none();
        let version = if is_new { self.config.version_if_new } else { base::Version::FLOOR };
        if version > self.view.read(|state| roster::active_version(&state.settings)) {
            self.propose(roster::activation(version)).await?;
        }

        if is_new {
            let cluster = self.config.cluster_if_new;
            let nodes = self.config.first_nodes;
            self.propose(Command::Found { cluster, nodes }).await?;
        }

        let now = self.clock.now();
        let mut leading = self.leading.lock();

        // Several requests may prepare the same term at once: the first one does it.
        if leading.term < term {
            leading.term = term;
            leading.liveness = Liveness::start(now);
            leading.usage = Usage::start(now);
            leading.ids = IdCounter::default();
            leading.detector = Detector::new(self.config.wait_expiry);

            // All entries of earlier terms are applied here, so no leader gave out a timestamp at
            // or above this.
            let from = self.view.read(|state| state.timestamp_end);
            leading.leases = Leases::start(from, now);
            let wall = self.clock.wall_micros();
            self.oracle.start(term, from, wall, now);
            leading.first_sample = self.oracle.sample(wall, now);
        }
        Ok(())
    }
}
