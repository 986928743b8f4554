//! Tickets tell a gateway the outcome of a transaction that another node commits for it
//! (`docs/design/placement.md#tickets`).

use super::*;
use crate::codec::Blob;
use std::time::Duration;

/// How long a ticket lasts after it was issued or renewed, and a receipt after it was written.
pub const TICKET_LIFETIME: Duration = Duration::from_secs(60);

/// A receipt keeps no longer answer.
pub const ANSWER_BYTES_MAX: usize = 64 << 10;

/// The right to commit one transaction.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Ticket {
    /// Unique, and no row's. The range of this key keeps the ticket's state.
    pub key: Key,
    /// Unless it is renewed.
    pub expires: Timestamp,
}

/// What a commit leaves for the holder of its ticket.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Receipt {
    pub ticket: Ticket,
    pub answer: Option<Blob>,
}

/// Sent to the range of a ticket. It may be repeated.
#[derive(Clone, Debug, Encode, Decode)]
pub struct TicketRequest {
    pub ticket: Ticket,
    pub action: TicketAction,
}

/// What the holder of a ticket asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum TicketAction {
    /// Finds the receipt, or fences the ticket. Waits for a commit that is under way.
    Settle,
    /// Extends its lifetime, if it can still commit.
    Renew,
}

/// What has become of a ticket.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum TicketOutcome {
    /// With the answer, if the receipt has one.
    Committed(Option<Blob>),
    /// Nothing has committed with it, and nothing will.
    Fenced,
    Unknown,
}
