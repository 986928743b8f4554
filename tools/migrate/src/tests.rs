//! Clusters in memory, in states that a kill meets too seldom for a fixture.

use crate::message::*;
use crate::mvcc::{INTENT, RECORD, Values};
use crate::node::{IDENTITY, INSTALLING, REPLICA, TOMBSTONE, local_key, raft_key};
use crate::range::{META, members_of};
use crate::{Cluster, Error, Keyspace, Pairs, Result, Store};
use bincode::Encode;
use std::collections::BTreeMap;

/// Where the log of every new replica begins: index and term.
const START: [u64; 2] = [10, 5];

#[derive(Clone, Default)]
struct Memory(BTreeMap<(Keyspace, Vec<u8>), Vec<u8>>);

impl Store for Memory {
    fn name(&self) -> String {
        "memory".into()
    }

    fn scan(&self, keyspace: Keyspace, lower: &[u8], upper: &[u8]) -> Pairs<'_> {
        let pairs = self.0.range((keyspace, lower.to_vec())..(keyspace, upper.to_vec()));
        Box::new(pairs.map(|((_, key), value)| Ok((key.clone(), value.clone()))))
    }
}

impl Memory {
    /// A node with replicas of meta, which has these voters, and of the ranges.
    fn new(node: u64, voters: &[u64], ranges: &[&RangeDescriptor]) -> Memory {
        let mut memory = Memory::default();
        memory.put(Keyspace::Local, IDENTITY.to_vec(), encode(&Identity { cluster: 1, node }));
        for range in [&range(META, "", "", voters, 1)].iter().chain(ranges) {
            let known = Some(((*range).clone(), members_of(range)));
            let state = encode(&ReplicaState { replica: node, known });
            memory.put(Keyspace::Local, local_key(REPLICA, range.range, &[2]), state);
            let applied = numbers(&[START[0], START[1], 0, 0]);
            memory.put(Keyspace::Local, local_key(REPLICA, range.range, &[1]), applied);
            memory.put(Keyspace::Raft, raft_key(range.range, 2), numbers(&START));
        }
        memory
    }

    fn put(&mut self, keyspace: Keyspace, key: Vec<u8>, value: Vec<u8>) {
        self.0.insert((keyspace, key), value);
    }

    fn applied(mut self, effects: impl IntoIterator<Item = Effect>) -> Memory {
        for Effect { keyspace, key, value } in effects {
            let keyspace = if keyspace == 1 { Keyspace::Data } else { Keyspace::Locks };
            self.put(keyspace, key, value.expect("a value"));
        }
        self
    }

    /// With entries that are not applied: terms and bodies.
    fn log(mut self, range: u64, entries: &[(u64, Vec<u8>)]) -> Memory {
        for (index, (term, body)) in (START[0] + 1..).zip(entries) {
            self.put(
                Keyspace::Raft,
                entry_key(range, index),
                [&numbers(&[*term])[..], body].concat(),
            );
        }
        self
    }
}

fn encode(message: &impl Encode) -> Vec<u8> {
    let body = bincode::encode_to_vec(message, bincode::config::standard()).expect("encodes");
    [vec![VERSION], body].concat()
}

fn numbers(numbers: &[u64]) -> Vec<u8> {
    [1].into_iter().chain(numbers.iter().flat_map(|number| number.to_le_bytes())).collect()
}

fn entry_key(range: u64, index: u64) -> Vec<u8> {
    [raft_key(range, 3), index.to_be_bytes().to_vec()].concat()
}

/// The id of each replica is that of its node. An empty `end` is that of all keys.
fn range(id: u64, start: &str, end: &str, voters: &[u64], epoch: u64) -> RangeDescriptor {
    let voter = |&node| ReplicaDescriptor { node, replica: node, kind: ReplicaKind::Voter };
    let span =
        Span { start: start.into(), end: if end.is_empty() { vec![0xff] } else { end.into() } };
    let replicas = voters.iter().map(voter).collect();
    RangeDescriptor { range: id, span, replicas, epoch, next_replica: 9 }
}

fn command(
    term: u64,
    epoch: u64,
    effects: Vec<Effect>,
    trigger: Option<Trigger>,
) -> (u64, Vec<u8>) {
    (term, [vec![1, 0], encode(&Command { epoch, term, max_ts: 0, effects, trigger })].concat())
}

/// An entry that writes `value` under the key of the same name.
fn write(term: u64, epoch: u64, value: &str) -> (u64, Vec<u8>) {
    command(term, epoch, vec![version(value, 1, Some(value))], None)
}

fn change(change: Change, descriptor: RangeDescriptor) -> (u64, Vec<u8>) {
    (6, [vec![1, 1, 0, 0, 0, 0], encode(&(change, descriptor))].concat())
}

fn version(key: &str, ts: u64, value: Option<&str>) -> Effect {
    let value = value.map_or(vec![1, 1], |value| [&[1, 0], value.as_bytes()].concat());
    Effect { keyspace: 1, key: [key.as_bytes(), &(!ts).to_be_bytes()].concat(), value: Some(value) }
}

fn intent(key: &str, txn: u128, ts: u64, op: WriteOp) -> Effect {
    let value = Some(encode(&Intent { txn, anchor: "a".into(), ts, op }));
    Effect { keyspace: 2, key: [INTENT, key.as_bytes()].concat(), value }
}

fn record(txn: u128, status: TxnStatus, keys: &[&str]) -> Effect {
    let keys = keys.iter().map(|&key| key.into()).collect();
    let value = Some(encode(&TxnRecord { status, heartbeat: 0, min_commit_ts: 0, keys }));
    Effect { keyspace: 2, key: [RECORD, b"a", &txn.to_be_bytes()].concat(), value }
}

fn recover(nodes: &[&Memory]) -> Result<Cluster> {
    Cluster::recover(nodes.iter().map(|&node| Box::new(node.clone()) as _).collect())
}

/// The values of all keys, with spaces between them.
fn values(nodes: &[&Memory]) -> Result<String> {
    let cluster = recover(nodes)?;
    let mut values = Values::new(&cluster, Span { start: Vec::new(), end: vec![0xff] })?;
    let mut found = Vec::new();
    while let Some((_, value)) = values.next()? {
        found.push(String::from_utf8(value).expect("text"));
    }
    Ok(found.join(" "))
}

fn is_incomplete(nodes: &[&Memory], reason: &str) -> bool {
    matches!(values(nodes), Err(Error::Incomplete(text)) if text.contains(reason))
}

fn lone_node() -> Memory {
    Memory::new(1, &[1], &[&range(1, "", "m", &[1], 1), &range(2, "m", "", &[1], 1)])
}

fn one_of_three(node: u64) -> Memory {
    Memory::new(node, &[1, 2, 3], &[&range(1, "", "", &[1, 2, 3], 1)])
}

#[test]
fn the_newest_version_counts_whether_applied_or_not() {
    let old = ["a", "b", "c", "d", "x"].map(|key| version(key, 1, Some(key)));
    let node =
        lone_node().applied(old).applied([version("a", 2, None), version("b", 2, Some("b2"))]);
    assert_eq!(values(&[&node]).unwrap(), "b2 c d x");

    // Garbage collection removes a deletion together with what it hides.
    let collected = [1, 2].map(|ts| Effect { value: None, ..version("a", ts, None) });
    let new = [version("c", 3, None), version("d", 3, Some("d3")), version("e", 3, Some("e3"))];
    let node =
        node.log(1, &[command(6, 1, collected.into(), None), command(6, 1, new.into(), None)]);
    assert_eq!(values(&[&node]).unwrap(), "b2 d3 e3 x");
}

#[test]
fn intents_count_if_their_transaction_has_committed() {
    let put = |key: &str, txn, ts| intent(key, txn, ts, WriteOp::Put("new".into()));
    let with = |effects: Vec<Effect>| {
        let old = ["a", "x"].map(|key| version(key, 1, Some("old")));
        values(&[&lone_node().applied(old).applied([put("a", 7, 5)]).applied(effects)]).unwrap()
    };
    let committed = || record(7, TxnStatus::Committed(5), &[]);
    assert_eq!(with(vec![]), "old old");
    assert_eq!(with(vec![record(7, TxnStatus::Pending, &[])]), "old old");
    assert_eq!(with(vec![record(7, TxnStatus::Aborted, &["a"])]), "old old");
    assert_eq!(with(vec![committed(), put("z", 7, 5), put("y", 8, 5)]), "new old new");
    assert_eq!(with(vec![committed(), intent("x", 7, 5, WriteOp::Delete)]), "new");
    assert_eq!(with(vec![committed(), intent("x", 7, 5, WriteOp::Check)]), "new old");
    assert_eq!(with(vec![committed(), version("a", 6, Some("newer"))]), "newer old");

    // A staged one has committed if all its writes stand at its timestamp, resolved or not.
    let staged = || record(7, TxnStatus::Staging(5), &["a", "x"]);
    assert_eq!(with(vec![staged(), put("x", 7, 5)]), "new new");
    assert_eq!(with(vec![staged(), version("x", 5, Some("new"))]), "new new");
    assert_eq!(with(vec![staged(), intent("x", 7, 5, WriteOp::Check)]), "new old");
    assert_eq!(with(vec![staged()]), "old old");
    assert_eq!(with(vec![staged(), put("x", 7, 6)]), "old old");
    assert_eq!(with(vec![staged(), put("x", 8, 5)]), "old old");
}

#[test]
fn a_later_term_beats_a_longer_log() {
    let deposed = one_of_three(1).log(1, &[write(6, 1, "a"), write(6, 1, "b"), write(6, 1, "c")]);
    let successor = one_of_three(2).log(1, &[write(6, 1, "a"), write(7, 1, "d")]);
    assert_eq!(values(&[&deposed, &successor]).unwrap(), "a d");
    assert_eq!(values(&[&one_of_three(3), &successor]).unwrap(), "a d");
    assert!(is_incomplete(&[&successor], "nodes 1, 3"));
}

#[test]
fn commands_of_another_term_or_epoch_do_nothing() {
    let node = lone_node().log(1, &[(7, write(6, 1, "a").1), write(7, 0, "b"), write(7, 1, "c")]);
    assert_eq!(values(&[&node]).unwrap(), "c");
}

#[test]
fn a_split_need_not_be_applied() {
    let (left, right) = (range(1, "", "m", &[1, 2, 3], 2), range(2, "m", "", &[1, 2, 3], 2));
    let split = Some(Trigger::Split { left: left.clone(), right: right.clone() });
    let log = [write(6, 1, "x"), command(6, 1, vec![], split), write(6, 1, "y"), write(6, 2, "a")];
    let unsplit = one_of_three(1).log(1, &log);
    assert_eq!(values(&[&unsplit, &one_of_three(2)]).unwrap(), "a x");

    // The right half has gone on where the split was applied.
    let ahead = Memory::new(2, &[1, 2, 3], &[&right]).applied([version("x", 1, Some("x"))]);
    let ahead = ahead.log(2, &[write(6, 2, "z")]);
    assert_eq!(values(&[&unsplit, &ahead]).unwrap(), "a x z");
}

#[test]
fn every_key_is_in_one_range() {
    let (left, right) = (range(1, "", "m", &[1], 2), range(2, "m", "", &[1], 2));
    assert!(is_incomplete(&[&Memory::new(1, &[1], &[&left])], "from key '6d'"));
    assert!(is_incomplete(&[&Memory::new(1, &[1], &[&right])], "from key ''"));
    let overlapping = Memory::new(1, &[1], &[&range(1, "", "", &[1], 1), &right]);
    assert!(matches!(values(&[&overlapping]), Err(Error::Damaged(_))));
}

#[test]
fn the_majority_is_that_of_the_last_members() {
    let add = change(Change::AddLearner(2), range(1, "", "", &[1, 2], 2));
    let replace = Change::Replace { promote: vec![2], remove: vec![1] };
    let mut log = vec![add, change(replace, range(1, "", "", &[1, 2], 3)), write(6, 3, "a")];
    let first = |log: &[_]| Memory::new(1, &[1], &[&range(1, "", "", &[1], 1)]).log(1, log);
    assert_eq!(values(&[&first(&log[..1])]).unwrap(), "");

    // From the joint state on, node 2 may have what node 1 lacks.
    assert!(is_incomplete(&[&first(&log)], "range 1 may be on node 2"));
    log.push(change(Change::Leave, range(1, "", "", &[2], 4)));
    assert!(is_incomplete(&[&first(&log)], "range 1 may be on node 2"));
    assert_eq!(values(&[&first(&log), &Memory::new(2, &[1], &[])]).unwrap(), "a");
}

#[test]
fn a_destroyed_replica_is_no_witness() {
    let mut left = Memory::new(2, &[1, 2, 3], &[]);
    assert_eq!(values(&[&one_of_three(1), &left]).unwrap(), "");
    left.put(Keyspace::Local, local_key(TOMBSTONE, 1, &[]), encode(&(2u64, Vec::<u8>::new())));
    assert!(is_incomplete(&[&one_of_three(1), &left], "range 1"));
}

#[test]
fn half_a_snapshot_is_never_read() {
    let log = [write(6, 1, "a")];
    let mut torn = one_of_three(1).applied([version("x", 1, Some("torn"))]).log(1, &log);
    torn.put(Keyspace::Local, local_key(INSTALLING, 1, &[]), Vec::new());
    assert_eq!(values(&[&torn, &one_of_three(2).log(1, &log)]).unwrap(), "a");
    assert!(is_incomplete(&[&torn, &one_of_three(2)], "a part of a snapshot"));
}

#[test]
fn a_log_from_before_a_snapshot_is_void() {
    let mut node = lone_node().log(1, &[write(6, 1, "a"), write(6, 1, "b")]);
    node.put(Keyspace::Local, local_key(REPLICA, 1, &[1]), numbers(&[11, 7, 0, 0]));
    assert_eq!(values(&[&node]).unwrap(), "");
}

#[test]
fn lost_entries_are_damage() {
    let mut node = lone_node().log(1, &[write(6, 1, "a"), write(6, 1, "b")]);
    node.put(Keyspace::Raft, raft_key(1, 1), numbers(&[6, 1, 12]));
    assert_eq!(values(&[&node]).unwrap(), "a b");
    for index in [11, 12] {
        let mut node = node.clone();
        node.0.remove(&(Keyspace::Raft, entry_key(1, index)));
        assert!(matches!(values(&[&node]), Err(Error::Damaged(_))), "{index}");
    }
}

#[test]
fn a_setting_need_not_be_applied() {
    let set = encode(&(5u32, "gc.retention_ms", Some(b"7".to_vec())));
    let node = lone_node().log(META, &[(6, [vec![1, 0], set].concat())]);
    assert_eq!(recover(&[&node]).unwrap().settings().unwrap(), [("gc.retention_ms", "7".into())]);
}
