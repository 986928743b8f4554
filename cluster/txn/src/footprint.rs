//! Records which rows of user tables some work asks for, so that SQL can learn where to run it. Task-local, like [`crate::Costs`].

use base::api::local::LocalOp;
use base::api::{RangeOp, Write, WriteOp};
use base::layout::{FIRST_USER_OID, INDEX_PREFIX_LEN, table_of};
use base::{Key, Span};
use std::cell::RefCell;
use std::future::poll_fn;
use std::pin::Pin;

/// Work with more keys is bulk work.
const KEYS_MAX: usize = 512;

thread_local! {
    /// That of the future that is being polled.
    static CURRENT: RefCell<Option<Footprint>> = const { RefCell::new(None) };
}

/// What a request does with its keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    Read,
    Lock,
    Commit,
    Prewrite,
}

/// The requests of some work. The default one only counts them.
#[derive(Debug, Default)]
pub struct Footprint {
    /// Requests to this node.
    pub local: u64,
    pub remote: u64,
    /// Each request, with one key of each of its indexes.
    pub requests: Vec<(Access, Vec<Key>)>,
    /// There were many keys, or a scan of several pages. `requests` is incomplete.
    pub is_bulk: bool,
    keeps_requests: bool,
    keys: usize,
    last_scan: Option<Span>,
}

/// Hands the footprint back after a poll, also one that panics.
struct Scope<'a>(&'a mut Footprint);

impl Drop for Scope<'_> {
    fn drop(&mut self) {
        *self.0 = CURRENT.take().unwrap_or_default();
    }
}

impl Footprint {
    /// One that keeps the requests.
    pub fn detailed() -> Footprint {
        Footprint { keeps_requests: true, ..Footprint::default() }
    }

    /// Runs some work, and adds its requests to the footprint if there is one.
    pub fn record<T>(
        mut footprint: Option<&mut Footprint>,
        mut work: Pin<&mut impl Future<Output = T>>,
    ) -> impl Future<Output = T> {
        poll_fn(move |cx| {
            let _scope = footprint.as_deref_mut().map(|footprint| {
                CURRENT.set(Some(std::mem::take(footprint)));
                Scope(footprint)
            });
            work.as_mut().poll(cx)
        })
    }

    /// A request is about to be sent.
    pub(crate) fn note(op: &RangeOp, is_remote: bool) {
        fn written(writes: &[Write]) -> impl Iterator<Item = &Key> {
            writes.iter().filter(|write| write.op != WriteOp::Check).map(|write| &write.key)
        }

        CURRENT.with_borrow_mut(|current| {
            let Some(own) = current else { return };
            match op {
                RangeOp::Get(get) => own.add(Access::Read, get.keys.iter(), is_remote),
                RangeOp::Scan(scan) => own.add_scan(&scan.span, is_remote),
                RangeOp::Probe(probe) => {
                    own.add(Access::Read, probe.spans.iter().map(|span| &span.start), is_remote)
                }
                RangeOp::Lock(lock) => own.add(Access::Lock, lock.keys.iter(), is_remote),
                RangeOp::Commit1Pc(commit) => {
                    own.add(Access::Commit, written(&commit.writes), is_remote)
                }
                RangeOp::Prewrite(prewrite) => {
                    own.add(Access::Prewrite, written(&prewrite.writes), is_remote)
                }
                RangeOp::Spill(_) | RangeOp::WriteScan(_) => own.is_bulk = true,
                _ => {}
            }
        });
    }

    /// A local call was answered.
    pub(crate) fn note_local(op: &LocalOp<'_>) {
        CURRENT.with_borrow_mut(|current| match (current, op) {
            (Some(own), LocalOp::Get { keys, .. }) => own.add(Access::Read, keys.iter(), false),
            (Some(own), LocalOp::Lock { keys, .. }) => own.add(Access::Lock, keys.iter(), false),
            (Some(own), LocalOp::Scan { span, .. }) => own.add_scan(span, false),
            (None, _) => {}
        });
    }

    fn add_scan(&mut self, span: &Span, is_remote: bool) {
        // The next page has one bound of the last.
        if self.keeps_requests
            && let Some(last) = self.last_scan.replace(span.clone())
        {
            self.is_bulk |= (last.end == span.end && last.start < span.start)
                || (last.start == span.start && span.end < last.end);
        }
        self.add(Access::Read, std::iter::once(&span.start), is_remote);
    }

    fn add<'k>(&mut self, access: Access, keys: impl Iterator<Item = &'k Key>, is_remote: bool) {
        let mut keys = keys
            .filter(|key| table_of(key).is_some_and(|table| table >= FIRST_USER_OID))
            .peekable();
        if keys.peek().is_none() {
            return;
        }
        self.remote += u64::from(is_remote);
        self.local += u64::from(!is_remote);

        if self.keeps_requests && !self.is_bulk {
            let mut keys: Vec<Key> = keys.take(KEYS_MAX + 1).cloned().collect();
            self.keys += keys.len();
            self.is_bulk = self.keys > KEYS_MAX;
            keys.dedup_by(|a, b| a.get(..INDEX_PREFIX_LEN) == b.get(..INDEX_PREFIX_LEN));
            self.requests.push((access, keys));
        }
    }
}
