//! What users do with jobs.

use crate::{Job, JobError, JobResult, JobState, rows};
use base::meta_api::IdKind;
use std::time::Duration;
use txn::{Txn, TxnClient};
use types::sqlstate;

/// Pause between two looks at a job that is waited for.
const LOOK: Duration = Duration::from_millis(50);

/// What a job is told. Each order ends its present run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    Pause,
    Resume,
    Cancel,
}

/// Makes a job for this node with the transaction's commit. Answers its id.
pub async fn create(client: &TxnClient, txn: &mut Txn, job: Job) -> JobResult<u64> {
    let id = client.next_ids(IdKind::Txn, 1).await?;
    rows::lock(txn, id, 0).await?;
    rows::put(txn, &Job { id, node: client.node(), created: client.clock().wall_micros(), ..job });
    Ok(id)
}

/// Gives an order with the transaction's commit; `change` may do more to the row.
pub async fn give(
    client: &TxnClient,
    txn: &mut Txn,
    id: u64,
    order: Order,
    change: impl FnOnce(&mut Job) -> JobResult<()>,
) -> JobResult<()> {
    let Some(mut job) =
        rows::lock(txn, id, 0).await?.filter(|job| job.state != JobState::Reverting)
    else {
        return Err(JobError::new(
            sqlstate::UNDEFINED_OBJECT,
            format!("job {id} is neither running nor paused"),
        ));
    };
    change(&mut job)?;

    let epoch = client.now().await?;
    job.state = match order {
        Order::Pause => JobState::Paused,
        Order::Resume => JobState::Running,
        Order::Cancel => JobState::Reverting,
    };
    job.error.take_if(|_| order != Order::Pause);
    for row in rows::lock_parts(txn, id).await?.into_iter().chain([job]) {
        rows::put(txn, &Job { epoch, ..row });
    }
    Ok(())
}

/// Waits until a job has succeeded, or is far enough. The end of the waiting does not end the job.
pub async fn wait(
    client: &TxnClient,
    id: u64,
    is_far_enough: impl Fn(&Job) -> bool,
) -> JobResult<Job> {
    loop {
        match rows::find(client, id).await {
            Ok(Some(job)) if job.state == JobState::Succeeded => return Ok(job),
            Ok(Some(job)) if job.state.is_final() => return Err(job.failure()),
            Ok(Some(job)) if job.state == JobState::Running && is_far_enough(&job) => {
                return Ok(job);
            }
            Ok(None) => {
                return Err(JobError::new(
                    sqlstate::UNDEFINED_OBJECT,
                    format!("job {id} does not exist"),
                ));
            }

            Err(error) if !error.is_transient() => return Err(error),
            _ => client.clock().sleep(LOOK).await,
        }
    }
}
