//! Prepared transactions: a commit in two steps that the client takes (`docs/design/transactions.md#prepared-transactions`).
//!
//! **Once [`Txn::prepare`] has succeeded, only [`TxnClient::end_prepared`] ends the transaction, and its commit cannot
//! fail.** All writes and locks are intents by then, and the record needs no heartbeats. So no node keeps anything.

use super::cleanup::{Record, end_txn, resolve_spans};
use crate::client::TxnClient;
use crate::meta_client::mismatch;
use crate::read_set::ReadSet;
use crate::refresh;
use crate::sender::SendOptions;
use crate::txn::{Isolation, Txn};
use base::api::end_txn::EndTxnAction;
use base::api::list_prepared::{ListPreparedRequest, PreparedRecord};
use base::api::push::{PushRequest, PushResponse};
use base::api::{RangeOp, RangeResponse, TxnAnchor, TxnStatus};
use base::codec::{Blob, Since};
use base::{Key, KvError, KvResult, Span, Timestamp};
use std::time::Duration;

/// All that any node needs to end a prepared transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PreparedTxn {
    pub anchor: TxnAnchor,
    /// No intent is older.
    pub begun: Timestamp,
    /// Cover the intents.
    pub spans: Vec<Span>,
}

impl PreparedTxn {
    fn record(&self) -> Record {
        Record { anchor: self.anchor.clone(), begun: self.begun, spans: self.spans.clone() }
    }
}

impl Txn {
    /// The reads that a commit would check, sorted. Those of a transaction that writes nothing hold at its snapshot.
    pub fn checked_reads(&self) -> Vec<Span> {
        if self.has_effect() && self.isolation == Isolation::Serializable {
            self.reads.checked().spans()
        } else {
            Vec::new()
        }
    }

    /// Spans that cover what it has written, sorted.
    pub fn written_spans(&self) -> Vec<Span> {
        let mut all = ReadSet::default();
        self.spilled.iter().flat_map(|spilled| spilled.spans()).for_each(|span| all.add(&span));
        self.buffer.keys().for_each(|key| all.add(&Span::new(key.clone(), key.after())));
        all.spans()
    }

    /// Fails if what it has read has changed until now. The caller keeps later writers out: the commit does not look again.
    pub async fn refresh_reads(&mut self) -> KvResult<()> {
        let (from, now) =
            (self.view.ts().unwrap_or(Timestamp::ZERO), self.core.oracle.now().await?);
        let sending = SendOptions::new(self.id, self.core.env.config.outage);
        refresh::check(&self.core, sending, &self.reads.checked(), from, now).await
    }

    /// Writes the intents, and a record at `anchor` unless it has another place. The caller stores the answer before
    /// [`Txn::prepare`]: without it nobody could end the transaction.
    pub async fn write_intents(&mut self, anchor: &Key) -> KvResult<PreparedTxn> {
        let record = self.spill_all(anchor).await?;
        let now = self.core.oracle.now().await?;
        match end_txn(&self.core, &record, EndTxnAction::Heartbeat { now }).await {
            Ok(TxnStatus::Pending) => {}
            Ok(_) | Err(KvError::TxnForgotten { .. } | KvError::Ambiguous(_)) => {
                return Err(KvError::TxnAborted { txn: record.anchor.txn });
            }
            Err(error) => return Err(error),
        }
        let Record { anchor, begun, spans } = record;
        Ok(PreparedTxn { anchor, begun, spans })
    }

    /// Prepares the transaction. After `Ambiguous` it may be prepared all the same. Its record keeps `entry` for
    /// [`TxnClient::prepared_records`].
    pub async fn prepare(mut self, prepared: &PreparedTxn, entry: Blob) -> KvResult<()> {
        // The heartbeats go on until the answer, but a drop must not abort the transaction any more.
        let _spilled = self.spilled.take();
        let entry = Since(entry);
        let action = EndTxnAction::Prepare { spans: prepared.spans.clone(), entry };
        match end_txn(&self.core, &prepared.record(), action).await {
            Ok(TxnStatus::Pending | TxnStatus::Committed(_)) => Ok(()),
            Ok(_) | Err(KvError::TxnForgotten { .. }) => {
                Err(KvError::TxnAborted { txn: prepared.anchor.txn })
            }
            Err(error) => Err(KvError::Ambiguous(error.to_string())),
        }
    }
}

impl TxnClient {
    /// Asks every range for its prepared transactions.
    pub async fn prepared_records(&self) -> KvResult<Vec<PreparedRecord>> {
        let (mut records, mut from) = (Vec::new(), Key::MIN);
        while from < Key::max() {
            let op = RangeOp::ListPrepared(ListPreparedRequest { from: from.clone() });
            let RangeResponse::ListPrepared(page) = self.admin_at(&from, op).await? else {
                return Err(mismatch("a list of prepared transactions"));
            };
            records.extend(page.records);
            from = page.next;
        }
        Ok(records)
    }

    /// Commits or aborts. Answers the state afterwards, which is another one if the transaction has ended before or is
    /// not prepared yet; `None` if it has ended long ago.
    pub async fn end_prepared(
        &self,
        prepared: &PreparedTxn,
        commits: bool,
    ) -> KvResult<Option<TxnStatus>> {
        let commit = if commits { Some(self.now().await?) } else { None };
        match end_txn(&self.core, &prepared.record(), EndTxnAction::EndPrepared { commit }).await {
            Ok(status) => Ok(Some(status)),
            Err(KvError::TxnForgotten { .. }) => Ok(None),
            Err(error) => Err(KvError::Ambiguous(error.to_string())),
        }
    }

    /// True if the transaction has ended. One whose node fell silent before it was prepared ends here.
    pub async fn has_ended(&self, prepared: &PreparedTxn) -> KvResult<bool> {
        let (anchor, now) = (&prepared.anchor, self.now().await?);
        let make = |_: &[Key], _| {
            let (anchor, intent_ts) = (anchor.clone(), prepared.begun);
            RangeOp::Push(PushRequest { anchor, push_above: Timestamp::ZERO, now, intent_ts })
        };
        let sending = SendOptions::new(None, self.core.env.config.outage);
        let answer = self.core.scatter(vec![anchor.anchor.clone()], sending, make).await;
        match answer.complete()?.pop().map(|(_, sent)| sent.response) {
            Some(RangeResponse::Push(found)) => Ok(matches!(found, PushResponse::Finished(_))),
            _ => Err(mismatch("a push")),
        }
    }

    /// Resolves the intents of a transaction that has ended, and removes its record, in the background.
    pub fn forget_prepared(&self, prepared: &PreparedTxn, status: TxnStatus) {
        let (core, record) = (self.core.clone(), prepared.record());
        self.core.env.clock.spawn_long(Box::pin(async move {
            // What is left after an error, those resolve who meet it.
            if resolve_spans(&core, &record, status, Duration::ZERO).await.is_ok() {
                let _ = end_txn(&core, &record, EndTxnAction::Forget).await;
            }
        }));
    }
}
