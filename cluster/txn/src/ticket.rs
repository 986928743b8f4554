//! Tickets, as the gateway of a forwarded transaction and its coordinator use them
//! (`docs/design/placement.md#tickets`).

use crate::client::TxnClient;
use crate::txn::Txn;
use base::api::ticket::{
    ANSWER_BYTES_MAX, Receipt, TICKET_LIFETIME, Ticket, TicketAction, TicketOutcome, TicketRequest,
};
use base::api::{RangeOp, RangeResponse};
use base::{BoxFuture, Key, KvResult};
use bytes::Bytes;
use futures::future::select;
use std::pin::pin;

/// An election and the recovery of a silent transaction may follow each other.
const SETTLE_ATTEMPTS: u32 = 2;

impl TxnClient {
    /// Issues a ticket in the range of a key, or of a prefix of keys. Usually that takes no request.
    pub async fn issue_ticket(&self, near: &Key) -> KvResult<Ticket> {
        let id = self.core.ids.next(&self.core.env).await?;
        let recent = match self.core.lease.deadline() {
            Some(deadline) => deadline,
            None => self.now().await?,
        };
        let key = [&near[..], &id.to_bytes()[..]].concat().into();
        Ok(Ticket { key, expires: recent.plus(TICKET_LIFETIME) })
    }

    /// Keeps a ticket from expiring until `work` ends.
    pub async fn holding_ticket<T>(&self, ticket: &Ticket, work: impl Future<Output = T>) -> T {
        let renewals = pin!(async {
            loop {
                self.clock().sleep(TICKET_LIFETIME / 4).await;
                // If several fail, the commit is refused.
                let _ = self.send_ticket(ticket, TicketAction::Renew).await;
            }
        });
        select(pin!(work), renewals).await.factor_first().0
    }

    /// Finds out whether a transaction has committed with the ticket. If not, none will.
    pub async fn settle_ticket(&self, ticket: &Ticket) -> TicketOutcome {
        for _ in 0..SETTLE_ATTEMPTS {
            match self.send_ticket(ticket, TicketAction::Settle).await {
                Ok(RangeResponse::Ticket(outcome)) => return outcome,
                answer => tracing::debug!(ticket = %ticket.key, ?answer, "a ticket is not settled"),
            }
        }
        TicketOutcome::Unknown
    }

    #[inline(never)]
    fn send_ticket<'a>(
        &'a self,
        ticket: &'a Ticket,
        action: TicketAction,
    ) -> BoxFuture<'a, KvResult<RangeResponse>> {
        let request = TicketRequest { ticket: ticket.clone(), action };
        Box::pin(self.admin_at(&ticket.key, RangeOp::Ticket(request)))
    }
}

impl Txn {
    /// COMMIT uses this ticket if it writes anything, or fails with `TicketRefused`.
    pub fn set_ticket(&mut self, ticket: Ticket) {
        assert!(self.spilled.is_none(), "the record has to be anchored at the ticket");
        self.receipt = Some(Box::new(Receipt { ticket, answer: None }));
    }

    /// What the receipt tells the holder of the ticket, unless it is too long.
    pub fn set_answer(&mut self, answer: Bytes) {
        if let Some(receipt) = &mut self.receipt {
            receipt.answer = (answer.len() <= ANSWER_BYTES_MAX).then(|| answer.into());
        }
    }
}
