//! Large objects: bytes under a number, which are read and written in parts.
//!
//! ```text
//! index 1   database | oid          -> LargeObject      its owner and its size
//! index 2   database | oid | page   -> bytes            a page that is not there holds zeros
//! ```
//!
//! A transaction locks the object before it changes a page, and so every two of them come one after the other.

use crate::CatalogError;
use base::api::lock::{LockStrength, LockWait};
use base::codec::{Direction, KeyReader, put_i64, put_present};
use base::{Key, Span, layout};
use bytes::Bytes;
use schema::descriptor::{AclItem, Oid};
use schema::layout::LARGE_OBJECT_TABLE;
use schema::record::{get_field, record};
use schema::wire::Wire;
use schema::{Malformed, UnknownFields};
use std::collections::VecDeque;
use txn::{Txn, TxnLocked, TxnScan, ViewScope};

/// Bytes of a page.
const PAGE: u64 = 16 * 1024;

/// Bytes of a row of `pg_largeobject`, as in PostgreSQL.
const PIECE: u64 = 2048;

/// Objects or pages that are read at once for these rows.
const SCANNED_ROWS: u64 = 128;

/// So many pages are deleted without a look whether they are there.
const RUN_PAGES: u64 = 256;

/// Index of the pages.
const PAGE_INDEX: u16 = layout::PRIMARY_INDEX + 1;

/// Most bytes of an object: four terabytes, as in PostgreSQL.
pub const SIZE_MAX: u64 = i32::MAX as u64 * PIECE;

/// Where an object is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Address {
    pub database: Oid,
    pub oid: Oid,
}

/// An object without its bytes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LargeObject {
    pub owner: Oid,
    /// `None` before the first GRANT.
    pub acl: Option<Vec<AclItem>>,
    pub comment: Option<String>,
    pub size: u64,
    pub unknown: UnknownFields,
}
record!(LargeObject { 1: owner, 2: acl, 3: comment, 4: size });

fn key_of(index: u16, columns: &[i64]) -> Vec<u8> {
    let mut out = layout::index_prefix(LARGE_OBJECT_TABLE, index);
    for column in columns {
        put_present(&mut out, Direction::Asc, |out| put_i64(out, *column));
    }
    out
}

/// All objects of a database, with their pages.
pub fn spans_of(database: Oid) -> Vec<Span> {
    let span = |index| Span::prefix(key_of(index, &[i64::from(database)]).into());
    vec![span(layout::PRIMARY_INDEX), span(PAGE_INDEX)]
}

impl Address {
    fn key(self) -> Key {
        let columns = [i64::from(self.database), i64::from(self.oid)];
        key_of(layout::PRIMARY_INDEX, &columns).into()
    }

    fn page(self, page: u64) -> Key {
        let columns = [i64::from(self.database), i64::from(self.oid), page as i64];
        key_of(PAGE_INDEX, &columns).into()
    }
}

/// The object, if there is one.
pub async fn find(txn: &mut Txn, at: Address) -> Result<Option<LargeObject>, CatalogError> {
    let found = txn.get(&[at.key()]).await?.into_iter().next().flatten();
    Ok(found.map(|value| get_field(&value)).transpose()?)
}

/// The same, locked: the transaction is going to change it.
pub async fn lock(txn: &mut Txn, at: Address) -> Result<Option<LargeObject>, CatalogError> {
    let locked = txn.lock(vec![at.key()], LockStrength::Exclusive, LockWait::Block).await?;
    match locked.into_iter().next() {
        Some(TxnLocked::Held { value: Some(value), .. }) => Ok(Some(get_field(&value)?)),
        _ => Ok(None),
    }
}

/// Writes an object that was locked, or a new one.
pub fn save(txn: &mut Txn, at: Address, object: &LargeObject) {
    let mut value = Vec::new();
    object.put(&mut value);
    txn.put(at.key(), value.into());
}

/// Removes a locked object with its bytes.
pub async fn remove(txn: &mut Txn, at: Address, object: &LargeObject) -> Result<(), CatalogError> {
    txn.delete(at.key());
    delete_pages(txn, at, 0, object.size.div_ceil(PAGE)).await
}

/// Every writer locks the object first, so its pages need no lock.
async fn delete_pages(
    txn: &mut Txn,
    at: Address,
    mut from: u64,
    end: u64,
) -> Result<(), CatalogError> {
    while from < end {
        let behind = end.min(from + RUN_PAGES);
        (from..behind).for_each(|page| txn.delete_unconditional(at.page(page)));

        // An object may have terabytes of gaps.
        let mut next = (behind < end).then(|| Span::new(at.page(behind), at.page(end)));
        from = end;
        while let Some(span) = next.take() {
            let mut latest = ViewScope::latest(&mut *txn).await?;
            let found = latest.scan(TxnScan { limit_rows: 1, ..TxnScan::forward(span) }).await?;
            match found.rows.first() {
                Some((key, _)) => from = page_of(key).ok_or(Malformed("key of a large object"))?,
                None => next = found.resume,
            }
        }
    }
    Ok(())
}

/// Reads bytes; fewer than asked for at the object's end.
pub async fn read(
    txn: &mut Txn,
    at: Address,
    object: &LargeObject,
    from: u64,
    length: u64,
) -> Result<Vec<u8>, CatalogError> {
    // `lo_get` beyond the end gives fewer bytes, and no error.
    let end = from.saturating_add(length).min(object.size);
    if from >= end {
        return Ok(Vec::new());
    }

    // Bytes in the middle of a page need the whole page.
    let first = from / PAGE;
    let keys: Vec<Key> = (first..end.div_ceil(PAGE)).map(|page| at.page(page)).collect();
    let pages = txn.get(&keys).await?;
    let mut all = joined(pages);
    all.truncate((end - first * PAGE) as usize);
    all.drain(..(from - first * PAGE) as usize);
    Ok(all)
}

/// Writes bytes into a locked object, which grows if they reach beyond its end.
pub async fn write(
    txn: &mut Txn,
    at: Address,
    object: &mut LargeObject,
    from: u64,
    bytes: &[u8],
) -> Result<(), CatalogError> {
    if bytes.is_empty() {
        return Ok(());
    }
    let end = from + bytes.len() as u64;
    let first = from / PAGE;
    let keys: Vec<Key> = (first..end.div_ceil(PAGE)).map(|page| at.page(page)).collect();

    // The lock shows the newest bytes, also those that are younger than the statement.
    let locked = txn.lock(keys.clone(), LockStrength::Exclusive, LockWait::Block).await?;
    let value = |locked: TxnLocked| match locked {
        TxnLocked::Held { value, .. } => value,
        TxnLocked::Skipped | TxnLocked::Younger => None,
    };

    // Pages that do not exist yet count as zeros, as after `lo_lseek` beyond the end.
    let mut all = joined(locked.into_iter().map(value).collect());
    let start = (from - first * PAGE) as usize;
    all[start..start + bytes.len()].copy_from_slice(bytes);
    for (key, page) in keys.into_iter().zip(all.chunks(PAGE as usize)) {
        txn.put(key, Bytes::copy_from_slice(page));
    }

    object.size = object.size.max(end);
    save(txn, at, object);
    Ok(())
}

/// Cuts a locked object, or makes it longer with zeros.
pub async fn truncate(
    txn: &mut Txn,
    at: Address,
    object: &mut LargeObject,
    size: u64,
) -> Result<(), CatalogError> {
    if size < object.size {
        delete_pages(txn, at, size.div_ceil(PAGE), object.size.div_ceil(PAGE)).await?;

        // What is behind the end of the last page would come back when the object grows again.
        let rest = (size.div_ceil(PAGE) * PAGE - size).min(object.size - size);
        let zeros = vec![0; rest as usize];
        write(txn, at, object, size, &zeros).await?;
    }
    object.size = size;
    save(txn, at, object);
    Ok(())
}

/// Pages behind each other, with zeros for those that are missing.
fn joined(pages: Vec<Option<Bytes>>) -> Vec<u8> {
    let mut all = vec![0; pages.len() * PAGE as usize];
    for (place, page) in all.chunks_mut(PAGE as usize).zip(&pages) {
        if let Some(page) = page {
            place[..page.len()].copy_from_slice(page);
        }
    }
    all
}

/// All objects of a database, by their numbers.
pub async fn all(txn: &mut Txn, database: Oid) -> Result<Vec<(Oid, LargeObject)>, CatalogError> {
    matching(txn, database, |_| true).await
}

/// Those with a comment.
pub async fn commented(
    txn: &mut Txn,
    database: Oid,
) -> Result<Vec<(Oid, LargeObject)>, CatalogError> {
    matching(txn, database, |object| object.comment.is_some()).await
}

async fn matching(
    txn: &mut Txn,
    database: Oid,
    is_wanted: fn(&LargeObject) -> bool,
) -> Result<Vec<(Oid, LargeObject)>, CatalogError> {
    let mut out = Vec::new();

    // Two databases may have large objects with the same OID.
    let first = key_of(layout::PRIMARY_INDEX, &[i64::from(database)]);
    let mut next = Some(Span::prefix(first.into()));
    while let Some(span) = next {
        let page = txn.scan(TxnScan::forward(span)).await?;
        for (key, value) in &page.rows {
            let oid = oid_of(key).ok_or(Malformed("key of a large object"))?;
            out.extend(Some(get_field(value)?).filter(is_wanted).map(|object| (oid, object)));
        }
        next = page.resume;
    }
    Ok(out)
}

/// A place among the pages of a database: an object, and a page of it.
pub type Place = (Oid, u64);

/// A row of `pg_largeobject`.
pub struct Piece {
    pub oid: Oid,
    pub number: i32,
    pub bytes: Bytes,
}

/// Some pieces from a place on, of objects up to `last`, and the place of the next ones.
pub async fn pieces(
    txn: &mut Txn,
    database: Oid,
    from: Place,
    last: Oid,
) -> Result<(Vec<Piece>, Option<Place>), CatalogError> {
    let at = |oid| Address { database, oid };
    let behind = |index, oid: Oid| key_of(index, &[i64::from(database), i64::from(oid) + 1]).into();
    let malformed = || Malformed("key of a large object");

    let span = Span::new(at(from.0).key(), behind(layout::PRIMARY_INDEX, last));
    let (found, has_more_objects) = first_rows(txn, span).await?;
    let mut sizes = Vec::new();
    for (key, value) in &found {
        sizes.push((oid_of(key).ok_or_else(malformed)?, get_field::<LargeObject>(value)?.size));
    }
    let Some(&(last, _)) = sizes.last() else { return Ok((Vec::new(), None)) };

    let span = Span::new(at(from.0).page(from.1), behind(PAGE_INDEX, last));
    let (found, has_more_pages) = first_rows(txn, span).await?;
    let mut pages = VecDeque::new();
    for (key, bytes) in found {
        pages.push_back((oid_of(&key).zip(page_of(&key)).ok_or_else(malformed)?, bytes));
    }
    let end = pages.back().filter(|_| has_more_pages).map(|((oid, page), _)| (*oid, page + 1));

    let mut out = Vec::new();
    for (oid, size) in sizes {
        let piece = |start: u64, bytes| Piece { oid, number: (start / PIECE) as i32, bytes };
        let mut next = if oid == from.0 { from.1 } else { 0 };
        while pages.front().is_some_and(|((own, _), _)| *own <= oid)
            && let Some(((_, page), bytes)) = pages.pop_front()
        {
            let length = (size.saturating_sub(page * PAGE) as usize).min(bytes.len());
            for start in (0..length).step_by(PIECE as usize) {
                let part = bytes.slice(start..length.min(start + PIECE as usize));
                out.push(piece(page * PAGE + start as u64, part));
            }
            next = page + 1;
        }
        if end.is_some_and(|(unfinished, _)| unfinished == oid) {
            return Ok((out, end));
        }

        // `lo_truncate` makes an object longer without a page. Its last piece tells the size.
        if next * PAGE < size {
            let start = (size - 1) / PIECE * PIECE;
            out.push(piece(start, vec![0; (size - start) as usize].into()));
        }
    }
    Ok((out, last.checked_add(1).filter(|_| has_more_objects).map(|oid| (oid, 0))))
}

/// The first rows of a span, and whether more may follow.
async fn first_rows(
    txn: &mut Txn,
    mut span: Span,
) -> Result<(Vec<(Key, Bytes)>, bool), CatalogError> {
    loop {
        let page = txn.scan(TxnScan { limit_rows: SCANNED_ROWS, ..TxnScan::forward(span) }).await?;
        match page.resume {
            Some(rest) if page.rows.is_empty() => span = rest,
            rest => return Ok((page.rows, rest.is_some())),
        }
    }
}

fn oid_of(key: &Key) -> Option<Oid> {
    Oid::try_from(column_of(key, 1)?).ok()
}

fn page_of(key: &Key) -> Option<u64> {
    u64::try_from(column_of(key, 2)?).ok()
}

fn column_of(key: &Key, position: usize) -> Option<i64> {
    let mut reader = KeyReader::new(layout::split_key(key)?.2);
    let next = || reader.present(Direction::Asc).and_then(|_| reader.i64()).ok();
    std::iter::from_fn(next).nth(position)
}
