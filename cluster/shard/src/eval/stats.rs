//! The state of a replica, for views, placement and metrics. Every replica answers. Touches no
//! keys.

use crate::call::Call;
use crate::cut::{self, bytes_for_split, bytes_in, first_row};
use crate::replica::Replica;
use base::api::stats::SplitBy;
use base::api::stats::{StatsRequest, StatsResponse};
use base::colocation::CutRequest;
use base::{KvResult, Span, SpanSet};
use std::sync::atomic::Ordering;
use storage::{Engine, Keyspace, mvcc};

/// How much of the state is collected.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    /// What is in memory. Followers ask for this before each read, so it must cost nothing.
    Progress,
    /// Also the estimated size.
    Size,
}

pub(super) fn run(call: &Call, request: StatsRequest) -> KvResult<StatsResponse> {
    // Other replicas name an epoch. They ask before a transfer or a merge, which must not count on this node.
    if call.epoch != 0 && call.replica.env.is_stopping.load(std::sync::atomic::Ordering::Relaxed) {
        return Err(base::KvError::Shutdown);
    }

    if call.epoch != 0 {
        // A leader is asked for follower reads, which go on.
        let disk = call.replica.env.disks.own();
        if !disk.can_lead() && !call.leads_by_name() {
            return Err(base::KvError::Unavailable(format!("its disk is {}", disk.name())));
        }
        if call.replica.replication.has_apply_lag() && !call.leads_by_name() {
            return Err(base::KvError::Unavailable("it lags in applying its logs".into()));
        }
        call.replica.replication.expedite();
    }

    let is_sized = request.count || request.hint.0.is_some();
    let detail = if is_sized { Detail::Size } else { Detail::Progress };
    let mut answer = stats(&call.replica, detail);
    let (engine, owned) = (&call.replica.env.engine, answer.descriptor.spans.clone());
    if let Some(SplitBy::Groups(request)) = &request.hint.0 {
        answer.cut.0 = choose_cut(&call.replica, &owned, request);
    }

    if request.count {
        let (snapshot, counts) = (engine.snapshot(), answer.counts.insert(Default::default()));
        for span in &owned {
            let own = mvcc::count(&snapshot, span)?;
            counts.versions += own.versions;
            counts.intents += own.intents;
        }
    }
    Ok(answer)
}

fn choose_cut(replica: &Replica, owned: &SpanSet, request: &CutRequest) -> Option<SpanSet> {
    let engine = &replica.env.engine;
    let divides = |keys: &SpanSet| !keys.is_empty() && keys != owned;
    let writes = replica.load.write_samples();
    let by_size = cut::by_size(engine, owned, request, &writes)
        .filter(|keys| divides(keys) && bytes_for_split(engine, owned) > request.bytes_max);
    if by_size.is_some() || !request.is_busy {
        return by_size;
    }

    let row = |keys: &SpanSet| first_row(engine, keys);
    cut::by_load(replica.load.samples(), owned, &request.sets, &row)
        .or_else(|| cut::by_writes(writes, owned, request, &row))
        .filter(divides)
}

/// Collects the numbers.
pub(crate) fn stats(replica: &Replica, detail: Detail) -> StatsResponse {
    let descriptor = (*replica.replication.descriptor()).clone();
    let (term, applied) = replica.replication.progress();
    let engine = &replica.env.engine;

    let bytes = match detail {
        Detail::Progress => 0,
        Detail::Size => bytes_in(engine, &descriptor.spans),
    };

    StatsResponse {
        leader: replica.replication.leader(),
        term,
        applied,
        bytes,
        reads: replica.reads.load(Ordering::Relaxed),
        writes: replica.writes.load(Ordering::Relaxed),
        written: replica.seen(),
        has_intents: replica
            .leadership
            .serving()
            .is_some_and(|term| !replica.intents.is_zero(term)),
        safe_point: replica.safe_point(),
        split_hint: None,
        // `run` counts only on request, as it has to read the whole range.
        counts: None,
        cut: Default::default(),
        descriptor,
    }
}

/// Estimates the size of what is stored for a span.
pub(crate) fn bytes_of(engine: &Engine, span: &Span) -> u64 {
    bytes_of_each(engine, std::slice::from_ref(span))[0]
}

/// The same for spans in order.
pub(crate) fn bytes_of_each(engine: &Engine, spans: &[Span]) -> Vec<u64> {
    sizes_by(spans, &|keyspace, lower, upper| engine.approximate_bytes(keyspace, lower, upper))
}

type Measure<'a> = &'a dyn Fn(Keyspace, &[u8], &[u8]) -> u64;

/// The same by some measure.
pub(crate) fn sizes_by(spans: &[Span], measure: Measure<'_>) -> Vec<u64> {
    let mut sizes = Vec::with_capacity(spans.len());
    measure_runs(spans, u32::MAX, measure, &mut sizes);
    sizes
}

/// Measures runs of spans by their hulls, and descends only where something is stored: most spans have no locks, and many no
/// rows. `parts` has a bit for each of the [`mvcc::range_parts`] that may not be empty.
fn measure_runs(spans: &[Span], parts: u32, measure: Measure<'_>, sizes: &mut Vec<u64>) {
    const FANOUT: usize = 8;
    for run in spans.chunks(spans.len().div_ceil(FANOUT).max(1)) {
        let hull = Span::new(run[0].start.clone(), run[run.len() - 1].end.clone());
        let (mut versions, mut locks, mut occupied) = (0_u64, 0_u64, 0_u32);
        for (at, (keyspace, lower, upper)) in mvcc::range_parts(&hull).into_iter().enumerate() {
            let bytes = if (parts >> at) & 1 == 1 { measure(keyspace, &lower, &upper) } else { 0 };
            let sum = if keyspace == Keyspace::Data { &mut versions } else { &mut locks };
            *sum += bytes;
            occupied |= u32::from(bytes > 0) << at;
        }

        if run.len() > 1 && occupied != 0 {
            measure_runs(run, occupied, measure, sizes);
        } else {
            // Resolved intents stay in the files beside their versions until a compaction, and the store cannot tell them
            // from others. So only the larger of the two counts.
            sizes.resize(sizes.len() + run.len(), versions.max(locks));
        }
    }
}
