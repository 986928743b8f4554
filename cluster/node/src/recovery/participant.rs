//! A survivor's part in a recovery. It needs only the node's store, so it also works while the node cannot start.

use super::{Inventory, KnownNodes, Outcome, Plan, Record, Request, Response, Stage, text};
use base::codec::{Blob, from_message, to_message};
use base::{ClusterId, Key, NodeDescriptor, NodeId, Span, Version, layout};
use meta::MetaMachine;
use shard::raft::recover::{self, Replay};
use storage::{Durability, Engine, Identity, Keyspace, StorageResult, WriteBatch, mvcc};

/// The key of the [`Record`] in [`Keyspace::Local`].
const RECORD: &[u8] = b"\x00recovery";

/// About the most bytes of rows in one answer.
const PAGE_BYTES: usize = 1 << 20;

/// What a participant needs of its process.
pub trait Process {
    /// What it has stored of the other nodes.
    fn known(&self) -> Outcome<KnownNodes>;
    /// Those of the nodes that answer it.
    fn reached(&self, nodes: Vec<NodeId>) -> Vec<NodeId>;
    /// Bars programs below a version, durably.
    fn raise_min(&self, version: Version) -> Outcome<()>;
    /// Stores the survivors as the only nodes that it knows.
    fn adopt(&self, plan: &Plan) -> Outcome<()>;
    /// Starts the process again, once it has answered.
    fn restart(&self);
}

/// Answers the requests of a recovery.
pub struct Participant<P> {
    pub disk: Engine,
    /// Its addresses and roles. The id is that of the store.
    pub descriptor: NodeDescriptor,
    /// No Raft loop runs on the store.
    pub is_halted: bool,
    pub process: P,
}

impl Record {
    /// That of a store.
    pub fn load(disk: &Engine) -> Outcome<Record> {
        let bytes = disk.get(Keyspace::Local, RECORD).map_err(text)?;
        bytes.map_or_else(|| Ok(Record::default()), |bytes| from_message(&bytes).map_err(text))
    }

    /// Stores it durably, together with a batch.
    pub fn save(&self, disk: &Engine, mut batch: WriteBatch) -> Outcome<()> {
        batch.put(Keyspace::Local, RECORD, &to_message(self));
        disk.write(batch, Durability::Synced).map_err(text)
    }

    /// True if a recovery has left out this node of one of these clusters.
    fn has_lost(&self, node: NodeId, clusters: &[ClusterId]) -> bool {
        let mut since = self.history.iter().skip_while(|(former, _)| !clusters.contains(former));
        since.any(|(_, survivors)| !survivors.contains(&node))
    }
}

impl<P: Process> Participant<P> {
    /// Answers a request. It waits for the disk, maybe for long.
    pub fn serve(&mut self, request: Request) -> Outcome<Response> {
        let identity =
            Identity::load(&self.disk).map_err(text)?.ok_or("the node has joined no cluster")?;
        let record = Record::load(&self.disk)?;

        match request {
            Request::Inspect => self.inspect(identity, record),
            Request::Read(span) => self.read(&span).map_err(text),
            Request::WasLost { node, clusters } => {
                Ok(Response::WasLost(record.has_lost(node, &clusters)))
            }
            Request::Probe(nodes) => Ok(Response::Reached(self.process.reached(nodes))),
            Request::Halt(cluster, _) if cluster != identity.cluster => Err(overtaken()),
            Request::Halt(_, survivors) => self.halt(record, survivors),
            Request::Replay { survivors, logs } => {
                self.replay(identity.node, record, survivors, &logs)
            }
            Request::Apply(plan) if plan.cluster == identity.cluster => Ok(Response::Done),
            Request::Apply(plan) => self.apply(identity, record, plan),
        }
    }

    fn inspect(&self, identity: Identity, record: Record) -> Outcome<Response> {
        let holdings = recover::holdings(&self.disk)
            .or_else(|_| recover::holdings(&self.disk))
            .map_err(text)?;
        let mut keys = self.disk.iter(Keyspace::Data, &[], &[layout::TABLE_DATA + 1]);
        keys.seek_to_last().map_err(text)?;

        Ok(Response::Inventory(Box::new(Inventory {
            cluster: identity.cluster,
            node: NodeDescriptor { node: identity.node, ..self.descriptor.clone() },
            is_halted: self.is_halted,
            record,
            holdings,
            known: self.process.known()?,
            last_table: layout::split_key(keys.key()).map_or(0, |(table, ..)| table),
        })))
    }

    fn read(&self, span: &Span) -> StorageResult<Response> {
        let view = self.disk.snapshot();
        let (mut versions, mut rows, mut bytes) =
            (view.iter(Keyspace::Data, &span.start, &span.end), Vec::new(), 0);
        let mut is_valid = versions.seek_to_first()?;
        while is_valid {
            let key = Key::copy_from(mvcc::row_in(versions.key()));
            if bytes >= PAGE_BYTES {
                return Ok(Response::Rows(rows, Some(key)));
            }

            is_valid = versions.seek(&Span::prefix(key.clone()).end)?;
            if let Some(value) = mvcc::newest(&view, &key)?.and_then(|version| version.value) {
                bytes += key.len() + value.len();
                rows.push((key, Blob(value)));
            }
        }
        Ok(Response::Rows(rows, None))
    }

    fn halt(&self, record: Record, survivors: Vec<NodeId>) -> Outcome<Response> {
        // A program below the floor could not read the record.
        self.process.raise_min(Version::FLOOR)?;
        if !matches!(record.stage, Stage::Replayed(_)) {
            Record { stage: Stage::Halted(survivors), ..record }
                .save(&self.disk, WriteBatch::new())?;
        }
        if !self.is_halted {
            self.process.restart();
        }
        Ok(Response::Done)
    }

    fn replay(
        &self,
        node: NodeId,
        record: Record,
        survivors: Vec<NodeId>,
        logs: &[Replay],
    ) -> Outcome<Response> {
        let is_expected = match &record.stage {
            Stage::Halted(_) => true,
            Stage::Replayed(before) => survivors.iter().all(|node| before.contains(node)),
            Stage::Serving | Stage::Lost => false,
        };
        if !is_expected || !self.is_halted {
            return Err(overtaken());
        }

        Record { stage: Stage::Replayed(survivors), ..record }
            .save(&self.disk, WriteBatch::new())?;
        recover::replay(&self.disk, node, Box::new(MetaMachine::new()), logs).map_err(text)?;
        Ok(Response::Done)
    }

    fn apply(&self, identity: Identity, mut record: Record, plan: Box<Plan>) -> Outcome<Response> {
        let survivors = plan.report.survivor_ids();
        if plan.former != identity.cluster || record.stage != Stage::Replayed(survivors.clone()) {
            return Err(overtaken());
        }

        let mut batch = WriteBatch::new();
        plan.rebuild.write(&self.disk, identity.node, &mut batch).map_err(text)?;
        Identity { cluster: plan.cluster, ..identity }.save(&mut batch);
        self.process.adopt(&plan)?;

        record.history.push((plan.former, survivors));
        Record { stage: Stage::Serving, plan: Some(plan), ..record }.save(&self.disk, batch)?;
        self.process.restart();
        Ok(Response::Done)
    }
}

fn overtaken() -> String {
    "another recovery has come in between".to_owned()
}
