//! Sends reads to this node's followers while they hold read leases (`docs/design/transactions.md#leased-reads`).

use crate::client::{Core, TxnClient};
use crate::router::Route;
use crate::sender::{SendOptions, Sent};
use base::api::{RangeOp, RangeResponse, ReadAt};
use base::layout::table_of;
use base::{Key, ReadLeases};

/// Lower than the OIDs of users, so that the tables of the simulator count too.
const SYSTEM_TABLE_MAX: u32 = 99;

/// The same read on a lease holder, if it can serve that kind.
pub(crate) fn leased(at: ReadAt) -> Option<ReadAt> {
    match at {
        ReadAt::Snapshot(ts) => Some(ReadAt::Leased { ts, is_latest: false }),
        ReadAt::Latest { ts, .. } => Some(ReadAt::Leased { ts, is_latest: true }),
        _ => None,
    }
}

/// Background reads of system tables would keep leases for ever.
fn is_user_key(key: &Key) -> bool {
    table_of(key).is_some_and(|table| table > SYSTEM_TABLE_MAX)
}

impl Core {
    /// The node's leases, if it has a follower of this range.
    pub(crate) fn leases_for(&self, route: &Route) -> Option<&dyn ReadLeases> {
        let own = self.env.transport.local_node();
        route.descriptor.replica_on(own).filter(|_| route.leader != Some(own))?;
        self.env.transport.read_leases()
    }

    pub(crate) fn holds_lease(&self, route: &Route, key: &Key) -> bool {
        is_user_key(key)
            && self.leases_for(route).is_some_and(|own| own.is_held(route.descriptor.range))
            && self.may_lease(route, key)
    }

    fn note_demand(&self, route: &Route, key: &Key) {
        if let Some(leases) = self.leases_for(route).filter(|_| self.may_lease(route, key)) {
            leases.note_demand(route.descriptor.range);
        }
    }

    /// True if this node leads the range of a key, or holds its lease.
    pub(crate) fn reads_locally(&self, key: &Key) -> bool {
        self.router.cached(key).is_some_and(|route| {
            route.leader == Some(self.env.transport.local_node()) || self.holds_lease(&route, key)
        })
    }

    /// `None` if the leader has to answer.
    pub(crate) async fn send_leased(
        &self,
        route: &Route,
        sending: SendOptions,
        mut body: RangeOp,
    ) -> Option<Sent> {
        let (range, node) = (route.descriptor.range, self.env.transport.local_node());
        let (key, at) = match &mut body {
            RangeOp::Get(get) => (get.keys.first()?, &mut get.at),
            RangeOp::Scan(scan) => (&scan.span.start, &mut scan.at),
            RangeOp::Probe(probe) => (&probe.spans.first()?.start, &mut probe.at),
            RangeOp::Refresh(request)
                if self.leases_for(route)?.refresh(&route.descriptor, request) =>
            {
                let spans = route.descriptor.spans.clone();
                return Some(Sent { response: RangeResponse::Done, range, node, spans });
            }
            _ => return None,
        };

        *at = leased(*at).filter(|_| is_user_key(key))?;
        if !self.holds_lease(route, key) {
            self.note_demand(route, key);
            return None;
        }
        self.attempt(route, Some(node), sending, body).await.ok()
    }
}

impl TxnClient {
    /// True if a follower on this node serves reads of a key. Otherwise the question counts as demand for a lease.
    pub fn reads_under_lease(&self, key: &Key) -> bool {
        let Some(route) = self.core.router.cached(key) else { return false };
        let is_held = self.core.holds_lease(&route, key);
        if !is_held {
            self.core.note_demand(&route, key);
        }
        is_held
    }
}
