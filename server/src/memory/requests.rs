//! What ranges do for the sessions of other nodes, within the budget of this one.

use super::{POOL, Work, charged, statement, with_current};
use base::api::{RangeOp, RangeResponse};
use base::{BoxFuture, KvError, KvResult};
use std::sync::OnceLock;
use types::sqlstate;

/// Requests for fewer locks are never refused: short transactions and the catalog go on.
const MANY_LOCKS: usize = 64;

/// Locks outlive their requests, so those of all other nodes share one account.
static LOCKS: OnceLock<Work> = OnceLock::new();

type Answer = BoxFuture<'static, KvResult<RangeResponse>>;

/// How the answer to a request is charged. A session of this node pays for its own requests, and the others take
/// little or, as commits do, must not fail.
pub(crate) fn serve(request: &RangeOp) -> fn(Answer) -> Answer {
    let charge: fn(Answer) -> Answer = match request {
        RangeOp::Scan(scan) if scan.fragment.is_some() => |answer| Box::pin(statement(answer)),
        RangeOp::WriteScan(_) => |answer| Box::pin(statement(answer)),
        RangeOp::Lock(lock) if lock.keys.len() >= MANY_LOCKS => |answer| Box::pin(locking(answer)),
        _ => return |answer| answer,
    };
    if with_current(|_| ()).is_some() { |answer| answer } else { charge }
}

async fn locking(answer: Answer) -> KvResult<RangeResponse> {
    let Some(pool) = POOL.get() else { return answer.await };
    let locks = LOCKS.get_or_init(|| Work { account: pool.open(), epoch: None });

    if pool.check(locks).is_err() {
        let code = sqlstate::OUT_OF_MEMORY.0.into();
        return Err(KvError::Sql { code, message: "out of memory for row locks".into() });
    }
    charged(locks, answer).await
}
