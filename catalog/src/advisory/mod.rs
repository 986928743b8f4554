//! Advisory locks: numbers that applications lock by agreement. A lock lives in the memory of its holder's process
//! ([`table`]), so it needs no replicated write, and no change of leader loses it.
//!
//! **A process enters a request in its own table first, and grants it only after every other process that may have
//! the lock has answered that it has no entry in the way.** Of two requests in conflict, at least one sees the other.
//!
//! The [`roster`] of a database says who may have a lock:
//!
//! * A process enters requests only while it is *open*: the roster says that it may have any lock. It reads the roster
//!   when it opens, so it knows all that were there before. They learn of it by its first question, before they answer.
//! * An idle process *parks*: it lists the locks that it still has, and is asked only for those.
//! * A slow process does not open. It lists each lock before it enters the request, and so delays only those who want the same.
//! * A silent process leaves the roster by the revocation of its lease. Its locks carry the epoch in which it has
//!   opened, so it commits nothing more under them.
//!
//! An entry stays until no commit that rests on it can arrive any more.
//!
//! A session that waits has a [`Place`] in its own table, with a timestamp. **A request is not granted while a place in
//! conflict with it has a lower timestamp.** Places only refuse, so mutual exclusion does not rest on them.

mod roster;
mod table;

use crate::{Catalog, CatalogError};
use base::codec::Since;
use base::meta_api::{LEASE_DURATION, LeaseEpoch};
use base::{BoxFuture, KvError, NodeId, Timestamp};
use bincode::{Decode, Encode};
use futures::future::{join_all, select};
use roster::{Scope, Update};
use schema::FenceOwner;
use schema::descriptor::Oid;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
pub use table::Place;
pub(crate) use table::Tables;
use table::{Entered, Table, Ticket};

/// Pause before a request looks again at another one that is not decided yet.
const CONTEND_POLL: Duration = Duration::from_millis(1);

/// Pause before a silent process is asked again.
const SILENT_POLL: Duration = Duration::from_millis(250);

/// How long the answer to a waiter is put off while nothing changes. Less than a process has to answer.
const WATCH: Duration = Duration::from_millis(400);

/// What is locked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct AdvisoryKey {
    pub database: Oid,
    /// Locked by two numbers of 32 bits, and not by one of 64: PostgreSQL tells them apart.
    pub is_pair: bool,
    pub number: i64,
}

/// Asks another process for its entries in the way of a request.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct Question {
    from: NodeId,
    key: AdvisoryKey,
    is_shared: bool,
    /// The places below this timestamp count.
    behind: Since<9, Timestamp>,
    /// The answer is put off while it would be this.
    unless: Since<9, Option<Obstacle>>,
    /// The roster lists this lock for the asker, which is not open.
    is_listed: Since<9, bool>,
}

/// What a process answers to a [`Question`].
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct Answer {
    obstacle: Option<Obstacle>,
    /// If not, the roster may spare the next question.
    is_open: bool,
}

/// An entry in the way of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
enum Obstacle {
    /// The session with this number holds the lock.
    Holder(u64),
    /// Another request, which is not decided yet.
    Request,
    /// The session with this number has an earlier place.
    Waiter(u64),
}

/// What has come of a request.
pub enum Attempt {
    Granted(Grant),
    Refused {
        by: FenceOwner,
        /// Otherwise that session waits for the lock, and goes first.
        is_holder: bool,
        /// Ready when another attempt may succeed. Without it the caller has to poll.
        changed: Option<BoxFuture<'static, ()>>,
    },
}

/// A lock that a session holds. [`release`] gives it back; if it is dropped, that happens in the background.
pub struct Grant {
    catalog: Arc<Catalog>,
    ticket: Option<Ticket>,
    epoch: LeaseEpoch,
}

impl Grant {
    /// The epoch of the lease on which it rests. In a later one others may have the lock.
    pub fn epoch(&self) -> LeaseEpoch {
        self.epoch
    }
}

impl Drop for Grant {
    fn drop(&mut self) {
        let Some(ticket) = self.ticket.take() else { return };
        let client = self.catalog.client().clone();
        self.catalog.client().clock().spawn(Box::pin(async move {
            while client.settle_commits().await.is_err() {
                client.clock().sleep(SILENT_POLL).await;
            }
            drop(ticket);
        }));
    }
}

/// Gives locks back, once no commit of unknown outcome can arrive under them.
pub async fn release(catalog: &Catalog, grants: Vec<Grant>) -> Result<(), CatalogError> {
    catalog.client().settle_commits().await?;
    grants.into_iter().for_each(|mut grant| drop(grant.ticket.take()));
    Ok(())
}

/// Makes later requests wait behind a session.
pub fn queue(
    catalog: &Catalog,
    session: u64,
    key: AdvisoryKey,
    is_shared: bool,
    since: Timestamp,
) -> Place {
    catalog.advisory().of(key.database).queue(session, key, is_shared, since)
}

/// Takes a lock unless another session holds it, or has a place below `behind`. Waits only while that is not known.
pub async fn take(
    catalog: &Arc<Catalog>,
    owner: FenceOwner,
    key: AdvisoryKey,
    is_shared: bool,
    behind: Timestamp,
) -> Result<Attempt, CatalogError> {
    let (table, clock) = (catalog.advisory().of(key.database), catalog.client().clock());
    loop {
        // Each question would make the others wait for this process again.
        if !catalog.has_lease() && !Box::pin(catalog.wait_for_lease(2 * LEASE_DURATION)).await {
            return Err(KvError::Unavailable("this node has no lease".into()).into());
        }

        let is_listed =
            Since(catalog.advisory().is_slow.load(Ordering::Relaxed) && table.is_short());
        let (behind, unless) = (Since(behind), Since(None));
        let question = Question { from: owner.node, key, is_shared, behind, unless, is_listed };
        let epoch = catalog.lease_epoch();
        let (ticket, others) = match table.enter(owner.session, question, epoch) {
            Entered::Requested { ticket, others } => (ticket, others),
            Entered::Refused { session, is_holder, changed } => {
                let changed: BoxFuture<'static, ()> =
                    Box::pin(async move { changed.await.unwrap_or(()) });
                let by = FenceOwner { session, ..owner };
                return Ok(Attempt::Refused { by, is_holder, changed: Some(changed) });
            }
            Entered::Contended => {
                clock.sleep(CONTEND_POLL).await;
                continue;
            }
            Entered::Closed => {
                Box::pin(roster::update(catalog, &table, Update::Open(question))).await?;
                continue;
            }
        };

        let verdict = match others.is_empty() {
            true => Verdict::Free,
            false => Box::pin(ask_all(catalog, &table, &others, question)).await,
        };
        if verdict == Verdict::Free && epoch == catalog.lease_epoch() {
            ticket.grant();
            let grant = Grant { catalog: catalog.clone(), ticket: Some(ticket), epoch };
            return Ok(Attempt::Granted(grant));
        }

        // Others need not wait for a request that waits itself.
        drop(ticket);
        match verdict {
            Verdict::Held(node, session) | Verdict::Queued(node, session) => {
                let is_holder = matches!(verdict, Verdict::Held(..));
                let obstacle =
                    if is_holder { Obstacle::Holder(session) } else { Obstacle::Waiter(session) };
                let changed = Some(watch(catalog, node, question, obstacle));
                return Ok(Attempt::Refused { by: elsewhere(node, session), is_holder, changed });
            }
            Verdict::Free | Verdict::Yield => clock.sleep(CONTEND_POLL).await,
            Verdict::Silent(node) => {
                if !Box::pin(wait_out(catalog, &table, node, question)).await? {
                    // No session has the number 0.
                    return Ok(Attempt::Refused {
                        by: elsewhere(node, 0),
                        is_holder: true,
                        changed: None,
                    });
                }
            }
        }
    }
}

fn elsewhere(node: NodeId, session: u64) -> FenceOwner {
    FenceOwner { node, session, process_started: 0 }
}

/// Ready soon after an obstacle has left another process. Nothing is sent until it is polled.
fn watch(
    catalog: &Arc<Catalog>,
    node: NodeId,
    question: Question,
    obstacle: Obstacle,
) -> BoxFuture<'static, ()> {
    let (catalog, question) =
        (catalog.clone(), Question { unless: Since(Some(obstacle)), ..question });
    Box::pin(async move {
        catalog.ask_for_advisory(node, question).await;
    })
}

/// What the other processes say of a request. Of several, the greatest counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    Free,
    /// A request of another process goes first.
    Yield,
    Silent(NodeId),
    Queued(NodeId, u64),
    Held(NodeId, u64),
}

async fn ask_all(
    catalog: &Catalog,
    table: &Table,
    nodes: &[NodeId],
    question: Question,
) -> Verdict {
    let verdicts = join_all(nodes.iter().map(|node| ask(catalog, table, *node, question))).await;
    verdicts.into_iter().max().unwrap_or(Verdict::Free)
}

async fn ask(catalog: &Catalog, table: &Table, node: NodeId, question: Question) -> Verdict {
    loop {
        let Some(answer) = catalog.ask_for_advisory(node, question).await else {
            return Verdict::Silent(node);
        };
        if !answer.is_open {
            table.note_parked(node);
        }

        // Of two requests that see each other, that of the lower node stays.
        match answer.obstacle {
            None => return Verdict::Free,
            Some(Obstacle::Holder(session)) => return Verdict::Held(node, session),
            Some(Obstacle::Waiter(session)) => return Verdict::Queued(node, session),
            Some(Obstacle::Request) if node < question.from => return Verdict::Yield,
            Some(Obstacle::Request) => catalog.client().clock().sleep(CONTEND_POLL).await,
        }
    }
}

/// Waits until a silent process answers, parks or loses its lease. False if it has parked with this lock, and still
/// has its lease.
async fn wait_out(
    catalog: &Arc<Catalog>,
    table: &Arc<Table>,
    node: NodeId,
    question: Question,
) -> Result<bool, CatalogError> {
    if let Some(Scope::Only(_)) = table.scope_of(node) {
        let is_revoked = catalog.client().revoke_lease(node).await.unwrap_or(false);
        if is_revoked {
            roster::update(catalog, table, Update::Expel(node)).await?;
        }
        return Ok(is_revoked);
    }

    // This process is parked meanwhile. Otherwise two that are cut off from each other would both wait.
    loop {
        roster::update(catalog, table, Update::Expel(node)).await?;
        if table.scope_of(node) != Some(Scope::Any)
            || catalog.ask_for_advisory(node, question).await.is_some()
        {
            return Ok(true);
        }
        catalog.client().clock().sleep(SILENT_POLL).await;
    }
}

/// Answers the question of another process.
pub async fn answer(catalog: &Catalog, question: Question) -> Result<Answer, CatalogError> {
    let table = catalog.advisory().of(question.key.database);
    table.settle_earlier_life(catalog).await?;
    if let Some(changed) = table.watch(question) {
        select(changed, catalog.client().clock().sleep(WATCH)).await;
    }
    Ok(table.answer(question))
}

/// Says whether this node is slow.
pub fn set_slow(catalog: &Catalog, is_slow: bool) {
    catalog.advisory().is_slow.store(is_slow, Ordering::Relaxed);
}

/// Takes what an earlier life of this process has left off the rosters, in the background.
pub async fn forget_earlier_life(catalog: &Arc<Catalog>) -> Result<(), CatalogError> {
    for database in roster::listing_this_node(catalog).await? {
        roster::park_when_idle(catalog, &catalog.advisory().of(database)).await;
    }
    Ok(())
}
