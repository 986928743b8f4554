use super::*;
use base::Timestamp;
use base::api::{WriteCondition, WriteOp};

fn key(name: &str) -> Key {
    Key::copy_from(name.as_bytes())
}

fn text(bytes: &Bytes) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn put(buffer: &mut WriteBuffer, name: &str, value: &'static str) {
    let guard = Guard::Seen(WriteCondition::NotNewerThan(Timestamp(7)));
    buffer.change(key(name), Change::Put(Bytes::from_static(value.as_bytes())), guard);
}

#[test]
fn a_numbered_row_waits_for_commit_to_be_checked() {
    let mut buffer = WriteBuffer::default();
    buffer.insert(key("a"), Bytes::from_static(b"1"));
    buffer.insert_as(key("b"), Bytes::from_static(b"2"), true);
    assert_eq!(buffer.unchecked()[..], [key("a")]);
    let is_absent = |write: &Write| write.condition == WriteCondition::Absent;
    assert!(buffer.writes().iter().all(is_absent));
}

#[test]
fn undo_restores_what_was_there_and_the_byte_count() {
    let mut buffer = WriteBuffer::default();
    put(&mut buffer, "a", "1");
    let (before, bytes) = (buffer.writes(), buffer.bytes());
    let outer = buffer.mark();
    put(&mut buffer, "a", "22");
    buffer.change(key("b"), Change::Delete, Guard::Free);
    let inner = buffer.mark();
    buffer.insert(key("a"), Bytes::from_static(b"3"));
    assert_eq!(buffer.duplicate(), Some(&key("a")));
    buffer.undo_to(inner);
    assert_eq!(buffer.duplicate(), None);
    assert_eq!(buffer.writes().len(), 2);
    buffer.undo_to(outer);
    assert_eq!((buffer.writes(), buffer.bytes()), (before, bytes));
}

#[test]
fn what_a_function_writes_is_hidden_from_its_caller() {
    let mut buffer = WriteBuffer::default();
    put(&mut buffer, "a", "1");
    let before = buffer.enter();
    put(&mut buffer, "a", "2");
    put(&mut buffer, "b", "3");
    assert!(buffer.seen(&key("b"), Visibility::Statement).is_some());

    buffer.leave(before);
    let seen = buffer.seen(&key("a"), Visibility::Statement).and_then(|change| change.value());
    assert_eq!(seen.map(|value| &value[..]), Some(&b"1"[..]));
    assert!(buffer.seen(&key("b"), Visibility::Statement).is_none());
    assert!(buffer.seen(&key("b"), Visibility::Newest).is_some());

    put(&mut buffer, "c", "4");
    assert!(buffer.is_changed_by_function(&key("b")));
    assert!(buffer.is_hidden(&key("c")) && !buffer.is_changed_by_function(&key("c")));
}

#[test]
fn a_function_may_see_what_its_caller_sees() {
    let mut buffer = WriteBuffer::default();
    put(&mut buffer, "a", "1");
    buffer.hide(true);
    put(&mut buffer, "a", "2");
    let before = buffer.enter();
    buffer.see_as_caller();
    let seen = buffer.seen(&key("a"), Visibility::Statement).and_then(|change| change.value());
    assert_eq!(seen.map(|value| &value[..]), Some(&b"1"[..]));
    assert!(buffer.hides_some());

    buffer.leave(before);
    assert!(buffer.is_hidden(&key("a")));
}

#[test]
fn what_a_function_takes_back_was_never_changed_for_its_caller() {
    let mut buffer = WriteBuffer::default();
    put(&mut buffer, "a", "1");
    let before = buffer.enter();
    put(&mut buffer, "c", "1");
    let mark = buffer.mark();
    for name in ["a", "b", "c"] {
        put(&mut buffer, name, "2");
        put(&mut buffer, name, "3");
    }
    buffer.undo_to(mark);

    buffer.leave(before);
    let changed = ["a", "b", "c"].map(|name| buffer.is_changed_by_function(&key(name)));
    assert_eq!(changed, [false, false, true]);
}

#[test]
fn hidden_changes_are_seen_by_readers_of_the_newest_alone() {
    let mut buffer = WriteBuffer::default();
    put(&mut buffer, "a", "1");
    put(&mut buffer, "b", "1");
    buffer.hide(true);
    put(&mut buffer, "a", "2");
    put(&mut buffer, "a", "3");
    buffer.change(key("b"), Change::Delete, Guard::Free);
    put(&mut buffer, "c", "1");
    let shown = |buffer: &WriteBuffer, visibility| -> String {
        let value = |change: &Change| change.value().map_or("-".into(), text);
        let all = Span::new(key("a"), key("z"));
        let changes = buffer.range(&all, visibility).map(|(k, change)| text(&k.0) + &value(change));
        changes.collect::<Vec<_>>().join(" ")
    };
    assert_eq!(shown(&buffer, Visibility::Statement), "a1 b1");
    assert_eq!(shown(&buffer, Visibility::Newest), "a3 b- c1");
    assert!(buffer.is_hidden(&key("c")) && !buffer.is_hidden(&key("d")));
    buffer.hide(false);
    assert_eq!(shown(&buffer, Visibility::Statement), "a3 b- c1");
}

#[test]
fn the_first_guard_of_a_key_stays() {
    let mut buffer = WriteBuffer::default();
    put(&mut buffer, "a", "1");
    buffer.change(key("a"), Change::Delete, Guard::Free);
    buffer.insert(key("a"), Bytes::from_static(b"2"));
    let writes = buffer.writes();
    assert_eq!(writes[0].condition, WriteCondition::NotNewerThan(Timestamp(7)));
    assert!(buffer.unchecked().is_empty());
}

#[test]
fn a_checked_insert_is_unchecked_again_when_what_came_before_the_check_is_back() {
    let mut buffer = WriteBuffer::default();
    buffer.insert(key("b"), Bytes::from_static(b"1"));
    buffer.insert(key("a"), Bytes::from_static(b"1"));
    let mark = buffer.mark();
    buffer.change(key("a"), Change::Put(Bytes::from_static(b"2")), Guard::Free);
    assert_eq!(buffer.unchecked()[..], [key("a"), key("b")]);

    buffer.set_checked(&key("a"));
    buffer.set_checked(&key("b"));
    assert!(buffer.unchecked().is_empty());
    buffer.undo_to(mark);
    assert_eq!(buffer.unchecked()[..], [key("a")]);
}

#[test]
fn inserts_where_nothing_can_be_are_not_checked() {
    let mut buffer = WriteBuffer::default();
    let span = Span::new(key("a"), key("c"));
    buffer.set_empty(span.clone(), true);
    buffer.insert(key("a"), Bytes::from_static(b"1"));
    buffer.insert(key("c"), Bytes::from_static(b"1"));
    assert_eq!(buffer.unchecked()[..], [key("c")]);

    buffer.set_empty(span, false);
    buffer.insert(key("b"), Bytes::from_static(b"1"));
    assert_eq!(buffer.unchecked()[..], [key("b"), key("c")]);
    assert!(buffer.writes().iter().all(|write| write.condition == WriteCondition::Absent));
}

#[test]
fn an_insert_that_is_deleted_again_only_checks() {
    let mut buffer = WriteBuffer::default();
    buffer.insert(key("a"), Bytes::from_static(b"1"));
    assert_eq!(buffer.unchecked()[..], [key("a")]);
    buffer.change(key("a"), Change::Delete, Guard::Free);
    assert_eq!(buffer.writes()[0].op, WriteOp::Check);
    assert_eq!(buffer.writes()[0].condition, WriteCondition::Absent);
}

#[test]
fn many_inserts_are_checked_in_portions_and_none_is_left_out() {
    let mut buffer = WriteBuffer::default();
    let count = 2 * UNCHECKED_MAX + 1;
    for number in (0..count).rev() {
        buffer.insert(key(&format!("{number:06}")), Bytes::new());
    }

    // A portion whose check did not end comes again.
    assert_eq!(buffer.unchecked(), buffer.unchecked());

    let mut sizes = Vec::new();
    loop {
        let keys = buffer.unchecked();
        if keys.is_empty() {
            break;
        }
        assert!(keys.is_sorted());
        keys.iter().for_each(|key| buffer.set_checked(key));
        sizes.push(keys.len());
    }
    assert_eq!(sizes, [UNCHECKED_MAX, UNCHECKED_MAX, 1]);
}

#[test]
fn a_row_that_many_statements_change_under_a_savepoint_does_not_grow() {
    let mut buffer = WriteBuffer::default();
    put(&mut buffer, "a", "1");
    let (before, mark) = (buffer.writes(), buffer.mark());
    for _ in 0..1_000 {
        buffer.mark();
        put(&mut buffer, "a", "2");
        buffer.keep_savepoints(1);
    }
    assert_eq!((buffer.undo.len(), buffer.slots.get(&key("a")).unwrap().earlier.len()), (1, 2));

    buffer.undo_to(mark);
    assert_eq!((buffer.writes(), buffer.earlier_bytes), (before, 0));
}
