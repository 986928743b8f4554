//! Schedules in which garbage collection takes a transaction for abandoned, and its coordinator comes back.

use super::script::{PROXY, Script, Verdict, key, require};
use crate::workload::number;
use base::api::end_txn::{EndTxnAction, EndTxnRequest};
use base::api::prewrite::{PrewriteRequest, PrewriteResponse, Staging};
use base::api::{RangeOp, RangeResponse, TxnAnchor, Write, WriteCondition, WriteOp};
use base::codec::Since;
use base::{NodeId, Timestamp, TxnId};
use futures::future::join;

/// The records of the rows before it keep the collection busy.
const LAST: u32 = 100;

fn anchor(row: u32) -> TxnAnchor {
    TxnAnchor { txn: TxnId::new(NodeId(PROXY), u64::MAX - u64::from(row)), anchor: key(row) }
}

/// The collection has found a record pending. Before it acts, a parallel commit stages the record.
pub(super) async fn commit_during_a_collection(script: Script) -> Verdict {
    let client = script.client(PROXY);
    let begun = client.now().await.expect("a timestamp");
    for row in 1..=LAST {
        let action = EndTxnAction::Heartbeat { now: begun };
        let request = EndTxnRequest { anchor: anchor(row), begun, action };
        script.admin(row, RangeOp::EndTxn(request)).await.expect("a record");
    }

    let commit = async {
        script.sleep(30).await;
        let ts = client.now().await.expect("a timestamp");
        let (op, condition) = (WriteOp::Put(number(7).into()), WriteCondition::Absent);
        let request = PrewriteRequest {
            anchor: anchor(LAST),
            begun,
            writes: vec![Write { key: key(LAST), op, condition }],
            ts,
            exact: false,
            deadline: Timestamp::MAX,
            staging: Some(Staging { ts, keys: vec![key(LAST)] }),
            receipt: Since(None),
        };
        client.admin_at(&key(LAST), RangeOp::Prewrite(request)).await
    };
    let ((), answer) = join(script.collect_garbage(), commit).await;

    let is_committed = matches!(answer, Ok(RangeResponse::Prewrite(PrewriteResponse::Written(_))));
    require(is_committed, format!("the commit has ended with {answer:?}"))?;
    require(script.read(LAST).await == Some(7), "an acknowledged commit is lost")
}
