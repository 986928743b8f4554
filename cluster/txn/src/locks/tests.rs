use super::*;

fn key(name: &str) -> Key {
    Key::copy_from(name.as_bytes())
}

fn lock(observed: u64) -> HeldLock {
    HeldLock {
        observed: Timestamp(observed),
        since: Timestamp(observed),
        is_live: true,
        strength: LockStrength::Exclusive,
        is_needed: false,
        is_passed: false,
        allows_gap: false,
    }
}

#[test]
fn a_lock_taken_again_keeps_the_older_sight() {
    let mut locks = LockSet::default();
    locks.grant(key("a"), lock(5));
    locks.grant(key("a"), lock(9));
    assert_eq!(locks.get(&key("a")), Some(&lock(5)));
}

#[test]
fn a_parent_that_was_deleted_and_collected_is_still_expected() {
    let parent = HeldLock { strength: LockStrength::KeyShared, allows_gap: true, ..lock(5) };
    let gone = HeldLock { observed: Timestamp::ZERO, is_live: false, ..parent };
    let (mut lost, mut locks) = (LockSet::default(), LockSet::default());
    lost.grant(key("a"), parent);
    locks.grant(key("a"), gone);
    locks.remember(lost);
    locks.grant(key("a"), gone);
    assert_eq!(locks.add_checks(Vec::new())[0].condition, WriteCondition::Present);

    locks.grant(key("a"), HeldLock { strength: LockStrength::Exclusive, ..gone });
    assert_eq!(
        locks.get(&key("a")).map(|held| (held.observed, held.is_live)),
        Some((Timestamp(5), true))
    );
}

#[test]
fn undo_answers_later_locks_and_strays() {
    let mut locks = LockSet::default();
    locks.grant(key("a"), lock(1));
    let mark = locks.mark();
    locks.grant(key("c"), lock(1));
    locks.grant(key("a"), lock(1));
    locks.suspect([key("a"), key("b")]);
    assert_eq!(locks.undo_to(mark).released, vec![key("b"), key("c")]);
    assert_eq!(locks.keys(), vec![key("a")]);
}

#[test]
fn undo_makes_stronger_locks_weak_again() {
    let mut locks = LockSet::default();
    let shared = HeldLock { strength: LockStrength::KeyShared, ..lock(1) };
    locks.grant(key("a"), shared);
    let mark = locks.mark();
    locks.grant(key("a"), HeldLock { strength: LockStrength::NoKeyExclusive, ..lock(4) });
    locks.grant(key("a"), lock(5));
    assert_eq!(locks.get(&key("a")).map(|held| held.observed), Some(Timestamp(4)));

    let undone = locks.undo_to(mark);
    assert!(undone.released.is_empty());
    assert_eq!(undone.weakened, [(LockStrength::KeyShared, vec![key("a")])].into());
    assert_eq!(locks.get(&key("a")), Some(&shared));
}

#[test]
fn locked_keys_that_are_not_written_are_checked() {
    let mut locks = LockSet::default();
    locks.grant(key("a"), lock(1));
    locks.grant(key("b"), lock(2));
    let write = Write {
        key: key("b"),
        op: WriteOp::Delete,
        condition: WriteCondition::NotNewerThan(Timestamp(2)),
    };
    let all = locks.add_checks(vec![write.clone()]);
    assert_eq!(all.len(), 2);
    assert_eq!((&all[0].key, &all[0].op), (&key("a"), &WriteOp::Check));
    assert_eq!(all[1], write);
}

#[test]
fn a_write_rests_on_the_lock_it_needs() {
    let mut locks = LockSet::default();
    locks.grant(key("a"), lock(1));
    locks.need(&key("a"));
    let condition = WriteCondition::NotNewerThan(Timestamp::MAX);
    let write = Write { key: key("a"), op: WriteOp::Delete, condition };
    let all = locks.add_checks(vec![write]);
    assert_eq!(all[0].condition.held(), Some(Timestamp(1)));
}

#[test]
fn a_key_share_counts_from_its_first_grant_unless_it_allows_a_gap() {
    for (allows_gap, expected) in [(false, [Some(5), Some(5)]), (true, [None, Some(9)])] {
        let (mut locks, row) = (LockSet::default(), key("row"));
        let named = [(LockStrength::KeyShared, 5), (LockStrength::NoKeyExclusive, 9)].map(
            |(strength, since)| {
                locks.grant(row.clone(), HeldLock { strength, allows_gap, ..lock(since) });
                locks.get(&row)?.condition().lock().map(|(_, since)| since.0)
            },
        );
        assert_eq!(named, expected);
    }
}

#[test]
fn the_upgrade_of_an_own_intent_counts_from_its_own_grant() {
    // An own intent has no timestamp.
    for (observed, expected) in [(0, 9), (3, 5)] {
        let (mut locks, row) = (LockSet::default(), key("row"));
        for (strength, since) in [(LockStrength::NoKeyExclusive, 5), (LockStrength::Exclusive, 9)] {
            locks.grant(
                row.clone(),
                HeldLock { strength, since: Timestamp(since), ..lock(observed) },
            );
        }
        let needed = locks.get(&row).and_then(|held| held.condition().lock());
        assert_eq!(needed, Some((LockStrength::Exclusive, Timestamp(expected))));
    }
}
