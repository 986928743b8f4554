//! Tickets of forwarded transactions (`docs/design/placement.md#tickets`). Touches the key that represents the
//! ticket.
//!
//! **A claim is written together with its transaction's record, and a committed record is removed together with writing
//! the receipt.** So a claim without a record is void. **A state is removed only after the leader has seen a timestamp
//! above its expiry**, and the ticket's own is no later. So a ticket without a state is either unused or expired.

use crate::call::{Call, View};
use crate::command::proposal::{Plan, replicate};
use crate::conflict::{Conflicts, Purpose};
use crate::replica::Replica;
use crate::sequencer::latches::LatchSpans;
use base::api::ticket::{
    Receipt, TICKET_LIFETIME, Ticket, TicketAction, TicketOutcome, TicketRequest,
};
use base::api::{TxnAnchor, TxnStatus, WriteOp};
use base::codec::Blob;
use base::zoo::Bug;
use base::{Key, KvError, KvResult, Span, Timestamp, TxnId};
use storage::WriteBatch;
use storage::mvcc::tickets::{self, StoredTicket, TicketState};
use storage::mvcc::{self, Intent};

/// Bytes of states that a collection reads at once.
const PAGE_BYTES: usize = 256 << 10;

/// What the state of a ticket means now.
enum Status {
    Unused,
    /// Claimed by the transaction of this stand-in for an intent.
    Undecided(Intent),
    Committed(Option<Blob>),
    Fenced,
    Expired,
}

/// Whether a commit may use its ticket.
#[derive(PartialEq, Eq)]
pub(super) enum TicketCheck {
    /// It has none, or has claimed it already.
    Done,
    Unused,
    /// Another transaction has to be decided first.
    Blocked(Vec<(Key, Intent)>),
}

pub(super) async fn run(call: &Call, request: TicketRequest) -> KvResult<TicketOutcome> {
    let TicketRequest { ticket, action, .. } = request;
    let (slot, mut conflicts) = ([slot(&ticket)], Conflicts::default());

    // An idle range does not know the time.
    let (state, now, outcome) = match action {
        TicketAction::Settle => (TicketState::Fenced, Timestamp::ZERO, TicketOutcome::Fenced),
        TicketAction::Renew => {
            (TicketState::Renewed, call.replica.env.oracle.now().await?, TicketOutcome::Unknown)
        }
    };

    loop {
        let term = call.leading().await?;
        let latch = call.replica.sequencer.write(LatchSpans::keys(&slot), Timestamp::MAX).await;
        let view = call.pin(term).await?;

        match status(call, &view, &ticket)? {
            Status::Committed(answer) => return Ok(TicketOutcome::Committed(answer)),
            Status::Fenced => return Ok(TicketOutcome::Fenced),
            Status::Expired => return Ok(TicketOutcome::Unknown),
            Status::Undecided(_) if action == TicketAction::Renew => return Ok(outcome),
            Status::Undecided(claim) if !Bug::ClaimedTicketFenced.is_planted() => {
                drop((latch, view));
                conflicts.settle(call, vec![(ticket.key.clone(), claim)], Purpose::Write).await?;
            }
            Status::Unused | Status::Undecided(_) => {
                let mut plan = Plan::default();
                put(&mut plan, &ticket, state, now.max(call.replica.seen()));
                replicate(&call.replica, &view, latch, plan).await?;
                return Ok(outcome);
            }
        }
    }
}

/// The key that represents a ticket in latches.
pub(super) fn slot(ticket: &Ticket) -> Key {
    [&[0xff, 0xfe][..], &ticket.key[..]].concat().into()
}

fn status(call: &Call, view: &View, ticket: &Ticket) -> KvResult<Status> {
    view.check_keys([&ticket.key])?;
    let stored = tickets::get(&view.snapshot, &ticket.key)?;
    let expires = stored.as_ref().map_or(ticket.expires, |stored| stored.expires);

    match stored.map(|stored| stored.state) {
        Some(TicketState::Committed { answer }) => return Ok(Status::Committed(answer)),
        Some(TicketState::Fenced) => return Ok(Status::Fenced),
        Some(TicketState::Claimed { txn, answer }) => {
            let anchor = TxnAnchor { txn, anchor: ticket.key.clone() };
            match mvcc::record(&view.snapshot, &anchor)?
                .map(|record| (record.status, record.heartbeat))
            {
                Some((TxnStatus::Committed(_), _)) => return Ok(Status::Committed(answer)),
                Some((TxnStatus::Pending | TxnStatus::Staging(_), heartbeat)) => {
                    return Ok(Status::Undecided(Intent::new(anchor, heartbeat, WriteOp::Check)));
                }
                Some((TxnStatus::Aborted, _)) | None => {}
            }
        }
        Some(TicketState::Renewed) | None => {}
    }

    // The view was pinned first, so this covers every removal that it shows.
    let is_expired = expires < call.replica.seen() && !Bug::ExpiredTicketUnused.is_planted();
    Ok(if is_expired { Status::Expired } else { Status::Unused })
}

/// Refuses a commit that cannot have its ticket. The caller holds the latch on its [`slot`].
pub(super) fn check(call: &Call, view: &View, receipt: Option<&Receipt>) -> KvResult<TicketCheck> {
    let Some(Receipt { ticket, .. }) = receipt else { return Ok(TicketCheck::Done) };
    match status(call, view, ticket)? {
        Status::Unused => Ok(TicketCheck::Unused),
        Status::Fenced if Bug::FencedTicketCommits.is_planted() => Ok(TicketCheck::Unused),
        Status::Undecided(claim) if call.txn == Some(claim.anchor.txn) => Ok(TicketCheck::Done),
        Status::Undecided(claim) => Ok(TicketCheck::Blocked(vec![(ticket.key.clone(), claim)])),
        Status::Committed(_) => Err(KvError::TicketRefused { is_used: true }),
        Status::Fenced | Status::Expired => Err(KvError::TicketRefused { is_used: false }),
    }
}

/// Adds the receipt to a commit in one phase.
pub(super) fn commit(plan: &mut Plan, receipt: &Receipt, ts: Timestamp) {
    put(plan, &receipt.ticket, TicketState::Committed { answer: receipt.answer.clone() }, ts);
}

/// Adds a claim to a command after which the transaction has a record.
pub(super) fn claim(plan: &mut Plan, receipt: &Receipt, txn: TxnId, ts: Timestamp) {
    put(plan, &receipt.ticket, TicketState::Claimed { txn, answer: receipt.answer.clone() }, ts);
}

/// Adds the receipt to the removal of a committed record. That needs no latch: nobody else changes such a claim.
pub(super) fn confirm_claim(view: &View, plan: &mut Plan, anchor: &TxnAnchor) -> KvResult<()> {
    if let Some(StoredTicket { expires, state: TicketState::Claimed { txn, answer } }) =
        tickets::get(&view.snapshot, &anchor.anchor)?
        && txn == anchor.txn
        && !Bug::ReceiptLostWithRecord.is_planted()
    {
        let ticket = Ticket { key: anchor.anchor.clone(), expires };
        put(plan, &ticket, TicketState::Committed { answer }, Timestamp::ZERO);
    }
    Ok(())
}

fn put(plan: &mut Plan, ticket: &Ticket, state: TicketState, now: Timestamp) {
    let (mut batch, expires) = (WriteBatch::new(), ticket.expires.max(now.plus(TICKET_LIFETIME)));
    tickets::put(&mut batch, &ticket.key, &StoredTicket { expires, state });
    plan.effects.append(&batch);
}

/// True if the range may have states to collect.
pub(crate) fn are_stored(replica: &Replica) -> bool {
    let (snapshot, descriptor) = (replica.env.engine.snapshot(), replica.replication.descriptor());
    descriptor.spans.iter().any(|span| tickets::any(&snapshot, span).unwrap_or(true))
}

/// Removes the expired states. Without latches: if one is replaced meanwhile, its ticket only counts as expired.
pub(super) async fn collect(call: &Call) -> KvResult<()> {
    if !are_stored(&call.replica) {
        return Ok(());
    }
    let (now, descriptor) = (call.replica.env.oracle.now().await?, call.descriptor()?);

    let mut left: Vec<Span> = descriptor.spans.iter().cloned().collect();
    while let Some(span) = left.pop() {
        let term = call.leading().await?;
        let view = call.pin(term).await?;
        let mut batch = WriteBatch::new();
        let next = tickets::collect(&view.snapshot, &mut batch, &span, now, PAGE_BYTES)?;
        left.extend(next.map(|start| Span::new(start, span.end)));

        if !batch.is_empty() {
            call.replica.saw(now);
            let mut plan = Plan::default();
            plan.effects.append(&batch);
            replicate(&call.replica, &view, (), plan).await?;
        }
        base::yield_if_due(|| call.replica.env.clock.is_time_slice_over()).await;
        call.check_deadline()?;
    }
    Ok(())
}
