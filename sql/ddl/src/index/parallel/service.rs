//! Sorts parts of index builds for the sessions of other nodes.

use super::part::{Block, Part};
use super::task::SortTask;
use base::{BoxFuture, Timestamp};
use bytes::Bytes;
use catalog::UnknownFields;
use catalog::record::{get_field, record};
use catalog::wire::{Wire, wire_enum};
use futures::future::{Either, select};
use parking_lot::Mutex;
use spill::{ResourceLimits, TempSpace};
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use txn::TxnClient;
use types::{SqlError, SqlResult};

/// A fetch answers after this long without a block, so that the caller sees progress.
const FETCH_WAIT: Duration = Duration::from_millis(500);

/// A part ends when its caller has been silent for this long.
const SILENCE_MAX: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    Fetch,
    Start,
    KeepAlive,
    Stop,
}
wire_enum!(Action { Fetch = 1, Start = 2, KeepAlive = 3, Stop = 4 });

pub(super) struct Request {
    pub(super) part: Timestamp,
    pub(super) action: Action,
    pub(super) task: Option<SortTask>,
    /// The entries that the caller has. A fetch fails unless they are all that were sent.
    pub(super) received: u64,
    pub(super) unknown: UnknownFields,
}
record!(Request { 1: part, 2: action, 3: task, 4: received });

#[derive(Default)]
pub(super) struct Response {
    pub(super) block: Option<Block>,
    pub(super) rows: u64,
    unknown: UnknownFields,
}
record!(Response { 1: block, 2: rows });

/// One per node.
pub struct SortService {
    client: TxnClient,
    temp: Arc<dyn TempSpace>,
    parts: Mutex<BTreeMap<Timestamp, Arc<ServedPart>>>,
    sent: AtomicU64,
}

struct ServedPart {
    /// With the number of entries that were sent.
    output: futures::lock::Mutex<(Part, u64)>,
    is_wanted: AtomicBool,
    _account: Arc<dyn Send + Sync>,
}

impl SortService {
    pub fn new(client: TxnClient, temp: Arc<dyn TempSpace>) -> Arc<SortService> {
        Arc::new(SortService { client, temp, parts: Mutex::default(), sent: AtomicU64::new(0) })
    }

    /// The entries that it has sorted and sent.
    pub fn entries_sent(&self) -> u64 {
        self.sent.load(Ordering::Relaxed)
    }

    /// Answers a request. A part that it starts keeps the `account` in the memory budget under which it runs.
    #[inline(never)]
    pub fn serve(
        self: Arc<Self>,
        request: Bytes,
        account: Arc<dyn Send + Sync>,
    ) -> BoxFuture<'static, SqlResult<Bytes>> {
        Box::pin(async move {
            let request: Request =
                get_field(&request).map_err(|error| SqlError::internal(error.to_string()))?;
            match (request.action, request.task) {
                (Action::Start, Some(task)) => self.start(request.part, task, account),
                (Action::Fetch, _) => {
                    return Ok(self.fetch(request.part, request.received).await?.to_bytes());
                }
                (Action::Stop, _) => self.stop(request.part),
                _ => drop(self.find(request.part)?),
            }
            Ok(Response::default().to_bytes())
        })
    }

    fn start(self: &Arc<Self>, id: Timestamp, task: SortTask, account: Arc<dyn Send + Sync>) {
        let limits = ResourceLimits {
            space: self.temp.clone(),
            file_limit: task.temp_file_limit,
            ..ResourceLimits::default()
        };
        let output = futures::lock::Mutex::new((Part::start(&self.client, limits, task, None), 0));
        let part =
            Arc::new(ServedPart { output, is_wanted: AtomicBool::new(true), _account: account });
        let (service, watched) = (self.clone(), Arc::downgrade(&part));
        self.parts.lock().entry(id).or_insert(part);

        self.client.clock().spawn(Box::pin(async move {
            while let Some(is_wanted) =
                watched.upgrade().map(|part| part.is_wanted.swap(false, Ordering::Relaxed))
            {
                if !is_wanted {
                    return service.stop(id);
                }
                service.client.clock().sleep(SILENCE_MAX).await;
            }
        }));
    }

    fn stop(&self, id: Timestamp) {
        self.parts.lock().remove(&id);
    }

    fn find(&self, id: Timestamp) -> SqlResult<Arc<ServedPart>> {
        let part = self
            .parts
            .lock()
            .get(&id)
            .cloned()
            .ok_or_else(|| SqlError::internal("the part is unknown"))?;
        part.is_wanted.store(true, Ordering::Relaxed);
        Ok(part)
    }

    async fn fetch(&self, id: Timestamp, received: u64) -> SqlResult<Response> {
        let served = self.find(id)?;
        let mut output = served.output.lock().await;
        let (part, sent) = &mut *output;
        if *sent != received {
            return Err(SqlError::internal("a block of entries was lost"));
        }

        let block = match select(pin!(part.receive()), self.client.clock().sleep(FETCH_WAIT)).await
        {
            Either::Left((block, _)) => Some(block?),
            Either::Right(_) => None,
        };
        let count = block.as_ref().map_or(0, |(_, count)| *count);
        *sent += count;
        self.sent.fetch_add(count, Ordering::Relaxed);
        Ok(Response { block, rows: part.rows.load(Ordering::Relaxed), ..Response::default() })
    }
}
