//! A shape with the search structures that calls have needed. The last few large ones are kept,
//! because a query tests one of them against many rows.

use crate::format::wkb;
use crate::model::Shape;
use crate::planar::edges::Edges;
use crate::rect::Rect;
use crate::sphere::arcs::Arcs;
use bytes::Bytes;
use std::ops::Deref;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use types::SqlResult;

/// Smaller values are read anew for each call.
const KEPT_FROM: usize = 1024;
const KEPT_MAX: usize = 8;
/// Of the stored values. With their structures they take about twelve times as much.
const KEPT_BYTES_MAX: usize = 6 << 20;

/// The most recently used one comes first.
static KEPT: Mutex<Vec<(Bytes, Arc<Prepared>)>> = Mutex::new(Vec::new());

pub(crate) struct Prepared {
    pub(crate) shape: Shape,
    /// `None` if it is empty.
    pub(crate) rect: Option<Rect>,
    edges: OnceLock<Edges>,
    arcs: OnceLock<SqlResult<Arcs>>,
}

impl Prepared {
    pub(crate) fn new(shape: Shape) -> Prepared {
        Prepared { rect: shape.body.rect(), shape, edges: OnceLock::new(), arcs: OnceLock::new() }
    }

    pub(crate) fn edges(&self) -> &Edges {
        self.edges.get_or_init(|| Edges::of(&self.shape.body))
    }

    pub(crate) fn arcs(&self) -> SqlResult<&Arcs> {
        self.arcs.get_or_init(|| Arcs::of(&self.shape.body)).as_ref().map_err(Clone::clone)
    }
}

pub(crate) enum Operand {
    Own(Prepared),
    Kept(Arc<Prepared>),
}

impl Deref for Operand {
    type Target = Prepared;

    fn deref(&self) -> &Prepared {
        match self {
            Operand::Own(own) => own,
            Operand::Kept(own) => own,
        }
    }
}

fn kept() -> MutexGuard<'static, Vec<(Bytes, Arc<Prepared>)>> {
    KEPT.lock().unwrap_or_else(PoisonError::into_inner)
}

fn find(value: &Bytes) -> Option<Arc<Prepared>> {
    let mut kept = kept();
    // An entry holds its bytes, so no other value can have their address.
    let is_same =
        |own: &Bytes| own.len() == value.len() && (own.as_ptr() == value.as_ptr() || own == value);
    let at = kept.iter().position(|(own, _)| is_same(own))?;
    kept[..=at].rotate_right(1);
    kept[0].0 = value.clone();
    Some(kept[0].1.clone())
}

/// True for a value that a call can use without reading it.
pub(crate) fn is_ready(value: &Bytes) -> bool {
    value.len() >= KEPT_FROM && find(value).is_some()
}

pub(crate) fn prepare(value: &Bytes) -> SqlResult<Operand> {
    if !(KEPT_FROM..=KEPT_BYTES_MAX).contains(&value.len()) {
        return Ok(Operand::Own(Prepared::new(wkb::read(value)?)));
    }
    if let Some(found) = find(value) {
        return Ok(Operand::Kept(found));
    }

    let prepared = Arc::new(Prepared::new(wkb::read(value)?));
    let mut kept = kept();
    kept.insert(0, (value.clone(), prepared.clone()));
    let mut bytes = 0;
    let fitting = kept.iter().take(KEPT_MAX).take_while(|(own, _)| {
        bytes += own.len();
        bytes <= KEPT_BYTES_MAX
    });

    // They are freed after the lock is released.
    let fitting = fitting.count();
    let evicted = kept.split_off(fitting);
    drop((kept, evicted));
    Ok(Operand::Kept(prepared))
}
