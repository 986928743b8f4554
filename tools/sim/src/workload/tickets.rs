//! Increments and ledger entries that other nodes commit under a ticket. The gateway believes only what settling it says.

use super::{counter, ledger, number, parse, row_key};
use crate::clients::Clients;
use crate::model::Fate;
use base::api::lock::{LockStrength, LockWait};
use base::api::ticket::{Ticket, TicketOutcome};
use base::{KvError, KvResult};
use futures::future::{Either, join_all, select};
use rand::RngExt;
use std::time::Duration;
use txn::{Isolation, TxnClient, TxnLocked};

/// What is forwarded.
#[derive(Clone, Copy)]
struct Request {
    id: u64,
    counter: u32,
    has_entry: bool,
    spills: bool,
}

/// Sends a transaction to one node or two, and settles its ticket at any moment.
pub(crate) async fn forward(clients: &Clients, id: u64) {
    let (world, model) = (clients.world(), &clients.model);
    let counter = world.random(|rng| rng.random_range(0..counter::COUNTERS));
    let request = Request { id, counter, has_entry: world.chance(0.5), spills: world.chance(0.1) };
    let Some(ticket) = issue(clients, request).await else { return };

    model.begin_increment(counter);
    let note_entry = |fate: Fate| {
        model.with(|known| known.ledger.extend(request.has_entry.then_some((id, fate))))
    };
    note_entry(Fate::Unknown);

    // The runs go on when the gateway stops waiting.
    let mut runs = Vec::new();
    for _ in 0..world.pick(&[1, 1, 2]) {
        let ticket = ticket.clone();
        runs.push(clients.run("ticket", move |client| Box::pin(commit(client, ticket, request))));
    }
    let patience =
        world.between(Duration::ZERO, Duration::from_millis(world.pick(&[20, 200, 3_000])));
    let commits = match select(join_all(runs), world.sleep(patience)).await {
        Either::Left((answers, _)) => answers.into_iter().flatten().flatten().count(),
        Either::Right(_) => 0,
    };

    let settling = clients.through_some_node(|client| {
        Box::pin(async move { Ok(client.settle_ticket(&ticket).await) })
    });
    let outcome = settling.await.and_then(Result::ok).unwrap_or(TicketOutcome::Unknown);
    let (fate, is_right) = match &outcome {
        TicketOutcome::Committed(answer) => {
            (Fate::Done, answer.as_deref().map(parse) == Some(id as i64))
        }
        TicketOutcome::Fenced => (Fate::Failed, commits == 0),
        TicketOutcome::Unknown => (Fate::Unknown, true),
    };
    if !is_right || commits > 1 {
        clients
            .violation(format!("ticket {id:x} has committed {commits} times, and is {outcome:?}"));
    }

    model.count("ticket", fate);
    model.end_increment(counter, fate);
    note_entry(fate);
}

/// Sometimes the routing key is wrong.
async fn issue(clients: &Clients, request: Request) -> Option<Ticket> {
    let near = match clients.world().chance(0.7) {
        true => row_key(counter::TABLE, request.counter),
        false => ledger::keys(request.id).1,
    };
    let issuing = clients
        .through_some_node(|client| Box::pin(async move { client.issue_ticket(&near).await }));
    issuing.await?.ok()
}

async fn commit(client: TxnClient, ticket: Ticket, request: Request) -> KvResult<()> {
    let (key, id) = (row_key(counter::TABLE, request.counter), number(request.id as i64));
    let mut txn = client.begin(Isolation::ReadCommitted, false);
    txn.set_ticket(ticket);

    let locked = txn.lock(vec![key.clone()], LockStrength::Exclusive, LockWait::Block).await?;
    let [TxnLocked::Held { value, .. }] = locked.as_slice() else {
        return Err(KvError::Fatal("a counter was not locked".into()));
    };
    txn.put(key.clone(), number(value.as_deref().map_or(0, parse) + 1));
    if request.spills {
        txn.spill_buffer(&key).await?;
    }

    if request.has_entry {
        let (entry, copy) = ledger::keys(request.id);
        txn.put_unconditional(entry, id.clone());
        txn.put_unconditional(copy, id.clone());
    }
    txn.set_answer(id);
    txn.commit().await.map(drop)
}
