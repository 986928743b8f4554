//! Random requests. After each of them these conditions must hold: the locks of all holders are
//! compatible, no request waits for a lock that it could have, every request was notified when its
//! lock was granted, and no entry is left behind.

use super::*;
use base::NodeId;
use proptest::prelude::*;

#[derive(Clone, Debug)]
enum Step {
    Request { key: u8, txn: u64, strength: LockStrength },
    GiveBack { key: u8, txn: u64 },
    Release { key: u8, txn: u64 },
    ReleaseEach(u64),
    ReleaseAll(u64),
    SendAway(u8),
    GiveUp(usize),
}

struct Waiting {
    key: Key,
    txn: TxnId,
    receiver: oneshot::Receiver<KvResult<()>>,
}

fn step() -> impl Strategy<Value = Step> {
    let strength = prop_oneof![
        Just(LockStrength::KeyShared),
        Just(LockStrength::Shared),
        Just(LockStrength::NoKeyExclusive),
        Just(LockStrength::Exclusive),
    ];
    prop_oneof![
        5 => (0u8..3, 0u64..5, strength)
            .prop_map(|(key, txn, strength)| Step::Request { key, txn, strength }),
        1 => (0u8..3, 0u64..5).prop_map(|(key, txn)| Step::GiveBack { key, txn }),
        1 => (0u8..3, 0u64..5).prop_map(|(key, txn)| Step::Release { key, txn }),
        1 => (0u64..5).prop_map(Step::ReleaseEach),
        1 => (0u64..5).prop_map(Step::ReleaseAll),
        1 => (0u8..3).prop_map(Step::SendAway),
        1 => any::<usize>().prop_map(Step::GiveUp),
    ]
}

fn key(byte: u8) -> Key {
    Key::copy_from(&[b'a' + byte])
}

fn txn(unique: u64) -> TxnId {
    TxnId::new(NodeId(1), unique)
}

/// A transaction that sends one request at a time needs one name for them.
fn asker(unique: u64) -> Requester {
    Requester {
        txn: txn(unique),
        ticket: unique,
        accepts_proposed: false,
        last_release: 0,
        is_lock_only: false,
        is_momentary: false,
    }
}

fn fire(wakers: Vec<Waker>) {
    wakers.into_iter().for_each(|waker| waker.send(Ok(())).expect("the waiter is there"));
}

/// These have lost their places, and were told so.
fn sent_away(waiting: &mut Vec<Waiting>, is_gone: impl Fn(&Waiting) -> bool) {
    for mut gone in waiting.extract_if(.., |w| is_gone(w)) {
        assert!(matches!(gone.receiver.try_recv(), Ok(Some(Err(_)))), "left without a word");
    }
}

fn holds(table: &LockTable, key: &Key, txn: TxnId) -> bool {
    table.locks.get(key).is_some_and(|lock| lock.holds(txn).is_some())
}

/// Carries a step out; a transaction asks for one thing at a time.
fn take(table: &mut LockTable, waiting: &mut Vec<Waiting>, step: Step) {
    match step {
        Step::Request { key: k, txn: t, strength } => {
            if waiting.iter().any(|w| w.txn == txn(t)) {
                return;
            }
            match table.request(&key(k), asker(t), strength, MonoTime(1)) {
                Requested::Held => assert!(holds(table, &key(k), txn(t))),
                Requested::Waiting(receiver) => {
                    waiting.push(Waiting { key: key(k), txn: txn(t), receiver });
                }
            }
        }

        // The transaction gives up locks.
        Step::GiveBack { key: k, txn: t } => fire(table.give_back(asker(t), &key(k))),
        Step::Release { key: k, txn: t } => {
            fire(table.release(txn(t), &key(k)));
            sent_away(waiting, |w| w.txn == txn(t) && w.key == key(k));
        }
        Step::ReleaseEach(t) => {
            fire(table.release_each(txn(t), [key(0), key(2)].iter()));
            sent_away(waiting, |w| w.txn == txn(t) && w.key != key(1));
            assert!(!holds(table, &key(0), txn(t)) && !holds(table, &key(2), txn(t)));
        }
        Step::ReleaseAll(t) => {
            fire(table.release_all(txn(t)));
            sent_away(waiting, |w| w.txn == txn(t));
        }

        // Requests leave the queue without the lock.
        Step::SendAway(k) => {
            table.send_away(&[key(k)], &KvError::Unavailable("outage".into()));
            sent_away(waiting, |w| w.key == key(k));
        }
        Step::GiveUp(pick) if !waiting.is_empty() => {
            let gone = waiting.swap_remove(pick % waiting.len());
            let (was_waiting, wakers) = table.cancel(&gone.key, asker(gone.txn.unique()));
            assert!(was_waiting, "a request that was granted the lock was told");
            fire(wakers);
        }
        Step::GiveUp(_) => {}
    }
}

fn check(table: &mut LockTable, waiting: &mut Vec<Waiting>) {
    waiting.retain_mut(|w| match w.receiver.try_recv() {
        Ok(Some(result)) => {
            assert_eq!(result, Ok(()));
            assert!(holds(table, &w.key, w.txn), "told, but does not hold it");
            false
        }
        Ok(None) => true,
        Err(_) => panic!("forgotten in the queue"),
    });

    // Holders get along with each other, and no request waits that could go on.
    for (key, lock) in table.locks.iter() {
        for (at, (_, held)) in lock.holders.iter().enumerate() {
            let mut others = lock.holders[at + 1..].iter();
            assert!(
                !others.any(|(_, other)| held.conflicts_with(*other)),
                "{key} is held by too many"
            );
        }
        assert!(!lock.holders.is_empty(), "{key} is free, and a request waits");
        for waiter in &lock.queue {
            assert!(!lock.admits(waiter.asker.txn, waiter.strength), "a waiter could go");
            for blocker in table.blockers(key, waiter.asker) {
                let wanted = lock.queue.iter().find(|other| other.asker.txn == blocker);
                let strength = lock.holds(blocker).max(wanted.map(|other| other.strength));
                assert!(strength.is_some_and(|other| other.conflicts_with(waiter.strength)));
            }
        }
        for (holder, _) in &lock.holders {
            let noted = table.txns.get(*holder).is_some_and(|txn| txn.held.contains_key(key));
            assert!(noted, "{holder} holds {key} and would not release it");
        }
    }

    // The table knows every wait, and for whom it is.
    assert_eq!(table.waiting(), waiting.len());
    for w in waiting {
        let noted = table.txns.get(w.txn).is_some_and(|txn| txn.awaited[..] == [w.key.clone()]);
        assert!(noted, "{} waits and would not leave", w.txn);
        assert!(
            !table.blockers(&w.key, asker(w.txn.unique())).is_empty(),
            "it waits without a reason"
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 512, ..ProptestConfig::default() })]

    #[test]
    fn nobody_is_forgotten(steps in proptest::collection::vec(step(), 1..80)) {
        let mut table = LockTable::default();
        let mut waiting = Vec::new();
        for step in steps {
            take(&mut table, &mut waiting, step);
            check(&mut table, &mut waiting);
        }
        while !table.is_empty() {
            for unique in 0..5 {
                take(&mut table, &mut waiting, Step::ReleaseAll(unique));
                check(&mut table, &mut waiting);
            }
        }
        prop_assert!(table.txns.is_empty() && waiting.is_empty());
    }
}

#[test]
fn a_node_s_transactions_are_told_apart_by_its_lives() {
    let mut table = LockTable::default();
    let others = [TxnId::new(NodeId(0), 7), TxnId::new(NodeId(2), 1)];
    for (n, txn) in [txn(1), txn(9), txn(10)].into_iter().chain(others).enumerate() {
        let asker = table.asker(txn, MonoTime(1));
        assert!(table.try_request(&key(n as u8), asker, LockStrength::Exclusive, MonoTime(1)));
    }
    assert_eq!(table.of_node(NodeId(1), 9), [txn(1), txn(9)]);
    assert_eq!(table.of_node(NodeId(1), u64::MAX), [txn(1), txn(9), txn(10)]);
    assert_eq!(table.of_node(NodeId(3), u64::MAX), []);
}

/// Holders can pass a waiting request without end. If that counted as progress, the request would
/// never report its wait, and its deadlock would never be found.
#[test]
fn a_holder_that_passes_the_queue_is_no_progress() {
    let (mut table, key, now) = (LockTable::default(), key(0), MonoTime(1));
    for (holder, strength) in [(1, LockStrength::KeyShared), (2, LockStrength::Shared)] {
        assert!(table.try_request(&key, asker(holder), strength, now));
    }
    let _last = table.request(&key, asker(3), LockStrength::Exclusive, now);
    let _first = table.request(&key, asker(1), LockStrength::NoKeyExclusive, now);
    let before = table.progress(&key);

    assert_eq!(table.release(txn(2), &key).len(), 1, "transaction 1 gets its stronger lock");
    assert_eq!(table.progress(&key), before);
    assert_eq!(table.release(txn(1), &key).len(), 1, "transaction 3 gets the lock");
    assert_ne!(table.progress(&key), before);
}

/// The connection of the first request is lost; its sender has asked again before the range hears
/// of it.
#[test]
fn a_lock_stays_as_long_as_one_request_counts_on_it() {
    let mut table = LockTable::default();
    let (lost, again) = (table.asker(txn(1), MonoTime(1)), table.asker(txn(1), MonoTime(1)));
    for asker in [lost, again] {
        assert!(table.try_request(&key(0), asker, LockStrength::Exclusive, MonoTime(1)));
    }
    fire(table.give_back(lost, &key(0)));
    assert!(holds(&table, &key(0), txn(1)), "the second request was told that it holds the lock");

    // A request that fails takes nothing from the transaction that it held before.
    table.keep(again, &[key(0)], None);
    let failed = table.asker(txn(1), MonoTime(1));
    assert!(table.try_request(&key(0), failed, LockStrength::Exclusive, MonoTime(1)));
    fire(table.give_back(failed, &key(0)));
    assert!(holds(&table, &key(0), txn(1)));
    fire(table.release(txn(1), &key(0)));
    assert!(table.is_empty());
}

/// Each has inserted a child, and now updates the parent.
#[test]
fn upgrades_queue_in_order_and_without_a_cycle() {
    let (mut table, key, now) = (LockTable::default(), key(0), MonoTime(1));
    for holder in 1..=3 {
        assert!(table.try_request(&key, asker(holder), LockStrength::KeyShared, now));
    }
    let _requests =
        [1, 2, 3].map(|own| table.request(&key, asker(own), LockStrength::NoKeyExclusive, now));
    assert_eq!(table.blockers(&key, asker(2))[..], [txn(1)]);
    assert_eq!(table.blockers(&key, asker(3))[..], [txn(2)]);

    fire(table.release(txn(1), &key));
    assert_eq!(table.strength_of(&key, txn(2)), Some(LockStrength::NoKeyExclusive));
}
