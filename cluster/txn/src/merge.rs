//! Merges the rows of a range with the transaction's own buffered changes.

use crate::buffer::Change;
use base::Key;
use bytes::Bytes;
use std::cmp::Ordering;

/// Merges two sequences that are sorted in the same direction. An own change replaces the row with
/// the same key, or hides it if the change is a deletion. All own changes must lie within the span
/// that was read. It is lazy, so a few rows cost little beside many changes.
pub(crate) fn merge<'a>(
    rows: Vec<(Key, Bytes)>,
    own: impl Iterator<Item = (&'a Key, &'a Change)>,
    reverse: bool,
) -> impl Iterator<Item = (Key, Bytes)> {
    let (mut rows, mut own) = (rows.into_iter().peekable(), own.peekable());
    std::iter::from_fn(move || {
        while let Some(&(key, change)) = own.peek() {
            match rows.peek().map(|(row, _)| if reverse { key.cmp(row) } else { row.cmp(key) }) {
                Some(Ordering::Less) => break,
                // The own change takes the place of the row.
                Some(Ordering::Equal) => drop(rows.next()),
                _ => {}
            }

            own.next();
            if let Some(value) = change.value() {
                return Some((key.clone(), value.clone()));
            }
        }
        rows.next()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(name: &str) -> Key {
        Key::copy_from(name.as_bytes())
    }

    fn show(rows: Vec<(Key, Bytes)>) -> String {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let rows = rows.iter().map(|(key, value)| format!("{}={}", text(key), text(value)));
        rows.collect::<Vec<_>>().join(" ")
    }

    fn check(rows: &[&str], own: &[(&str, Option<&str>)], forward: &str) {
        let row = |name: &&str| (key(name), Bytes::from_static(b"old"));
        let own: Vec<(Key, Change)> = own
            .iter()
            .map(|(name, value)| {
                let put = |value: &str| Change::Put(Bytes::copy_from_slice(value.as_bytes()));
                (key(name), value.map_or(Change::Delete, put))
            })
            .collect();
        let pairs = || own.iter().map(|(key, change)| (key, change));
        let ahead: Vec<(Key, Bytes)> = rows.iter().map(row).collect();
        let back: Vec<(Key, Bytes)> = rows.iter().rev().map(row).collect();
        assert_eq!(show(merge(ahead, pairs(), false).collect()), forward);
        let mut reversed: Vec<_> = merge(back, pairs().rev(), true).collect();
        reversed.reverse();
        assert_eq!(show(reversed), forward);
    }

    #[test]
    fn own_changes_add_replace_and_hide() {
        check(&[], &[("a", Some("new"))], "a=new");
        check(
            &["b", "d"],
            &[("a", Some("1")), ("c", Some("2")), ("e", Some("3"))],
            "a=1 b=old c=2 d=old e=3",
        );
        check(&["a", "b", "c"], &[("a", None), ("b", Some("new")), ("z", None)], "b=new c=old");
        check(&["a"], &[], "a=old");
    }
}
