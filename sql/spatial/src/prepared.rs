//! A shape with the search structures that calls have needed. The last large ones are kept,
//! because a query tests one of them against many rows.

use crate::format::wkb;
use crate::model::{Coord, Shape};
use crate::planar::edges::{Edges, Location};
use crate::planar::stored;
use crate::rect::Rect;
use crate::sphere::arcs::Arcs;
use crate::sphere::bounds::Cuboid;
use bytes::Bytes;
use rustc_hash::{FxBuildHasher, FxHashMap, FxHasher};
use std::hash::Hasher;
use std::ops::Deref;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use types::SqlResult;

/// Smaller values are read anew for each call.
const KEPT_FROM: usize = 1024;
/// On the sphere each vertex takes trigonometry, so only points are.
const KEPT_ON_SPHERE_FROM: usize = 42;
/// A join may test each of all countries or districts in turn.
const KEPT_MAX: usize = 512;
/// Of the stored values. With their structures they take about twelve times as much.
const KEPT_BYTES_MAX: usize = 6 << 20;
/// To prepare a polygon costs about as much as so many passes over its bytes.
const PASSES_MAX: u32 = 128;

static KEPT: Mutex<Kept> = Mutex::new(Kept::EMPTY);

pub(crate) struct Prepared {
    pub(crate) shape: Shape,
    /// `None` if it is empty.
    pub(crate) rect: Option<Rect>,
    edges: OnceLock<Edges>,
    arcs: OnceLock<SqlResult<Arcs>>,
    cuboid: OnceLock<SqlResult<Option<Cuboid>>>,
}

impl Prepared {
    pub(crate) fn new(shape: Shape) -> Prepared {
        let (edges, arcs, cuboid) = Default::default();
        Prepared { rect: shape.body.rect(), shape, edges, arcs, cuboid }
    }

    pub(crate) fn edges(&self) -> &Edges {
        self.edges.get_or_init(|| Edges::of(&self.shape.body))
    }

    pub(crate) fn arcs(&self) -> SqlResult<&Arcs> {
        self.arcs.get_or_init(|| Arcs::of(&self.shape.body)).as_ref().map_err(Clone::clone)
    }

    /// `None` if it is empty.
    pub(crate) fn cuboid(&self) -> SqlResult<Option<Cuboid>> {
        self.cuboid.get_or_init(|| Cuboid::of(self)).clone()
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

/// The values that were used last, by their [`fingerprint`]s.
struct Kept {
    entries: FxHashMap<u64, Entry>,
    /// Of all values.
    bytes: usize,
    /// Counts the uses of all entries.
    clock: u64,
}

struct Entry {
    value: Bytes,
    /// `None` if it is empty.
    rect: Option<Rect>,
    last_use: u64,
    /// How many points within its box were tested.
    passes: u32,
    prepared: Option<Arc<Prepared>>,
}

/// A hash of some bytes from all over a value.
fn fingerprint(value: &[u8]) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write_usize(value.len());
    for part in 1..=4 {
        let sample = value[..value.len() * part / 4].last_chunk();
        hasher.write_u128(sample.map_or(0, |own| u128::from_le_bytes(*own)));
    }
    hasher.finish()
}

impl Kept {
    const EMPTY: Kept = Kept { entries: FxHashMap::with_hasher(FxBuildHasher), bytes: 0, clock: 0 };

    fn find(&mut self, value: &Bytes) -> Option<&mut Entry> {
        // An entry holds its bytes, so no other value can have their address.
        let entry = self.entries.get_mut(&fingerprint(value))?;
        if !std::ptr::eq(&*entry.value, &**value) {
            if entry.value != *value {
                return None;
            }
            entry.value = value.clone();
        }

        self.clock += 1;
        entry.last_use = self.clock;
        Some(entry)
    }

    /// Returns the entries that have made room, to be freed after the lock is released.
    fn insert(
        &mut self,
        value: &Bytes,
        rect: Option<Rect>,
        prepared: Option<Arc<Prepared>>,
    ) -> Vec<Entry> {
        self.clock += 1;
        let entry = Entry { value: value.clone(), rect, last_use: self.clock, passes: 0, prepared };
        let mut evicted = Vec::from_iter(self.entries.insert(fingerprint(value), entry));
        self.bytes += value.len();
        self.bytes -= evicted.first().map_or(0, |own| own.value.len());
        if self.entries.len() <= KEPT_MAX && self.bytes <= KEPT_BYTES_MAX {
            return evicted;
        }

        // An eighth more goes, so that few insertions have to sort.
        let mut ages: Vec<_> = self.entries.iter().map(|(key, own)| (own.last_use, *key)).collect();
        ages.sort_unstable();
        for (_, key) in &ages[..ages.len() - 1] {
            if self.entries.len() <= KEPT_MAX / 8 * 7 && self.bytes <= KEPT_BYTES_MAX / 8 * 7 {
                break;
            }
            evicted.extend(self.entries.remove(key).inspect(|own| self.bytes -= own.value.len()));
        }
        evicted
    }
}

fn kept() -> MutexGuard<'static, Kept> {
    KEPT.lock().unwrap_or_else(PoisonError::into_inner)
}

fn may_keep(value: &Bytes) -> bool {
    (KEPT_FROM..=KEPT_BYTES_MAX).contains(&value.len())
}

fn keep(value: &Bytes, rect: Option<Rect>, prepared: Option<Arc<Prepared>>) {
    let evicted = kept().insert(value, rect, prepared);
    drop(evicted);
}

fn find(value: &Bytes) -> Option<Arc<Prepared>> {
    kept().find(value)?.prepared.clone()
}

/// True for a value that a call can use without reading it.
pub(crate) fn is_ready(value: &Bytes) -> bool {
    may_keep(value) && find(value).is_some()
}

pub(crate) fn prepare(value: &Bytes) -> SqlResult<Operand> {
    prepare_from(value, KEPT_FROM)
}

/// For calls that need its arcs.
pub(crate) fn prepare_on_sphere(value: &Bytes) -> SqlResult<Operand> {
    prepare_from(value, KEPT_ON_SPHERE_FROM)
}

fn prepare_from(value: &Bytes, kept_from: usize) -> SqlResult<Operand> {
    if !(kept_from..=KEPT_BYTES_MAX).contains(&value.len()) {
        return Ok(Operand::Own(Prepared::new(wkb::read(value)?)));
    }
    if let Some(found) = find(value) {
        return Ok(Operand::Kept(found));
    }

    let prepared = Arc::new(Prepared::new(wkb::read(value)?));
    keep(value, prepared.rect, Some(prepared.clone()));
    Ok(Operand::Kept(prepared))
}

/// Where a point lies in a polygon or multipolygon: by its box, by a pass over its bytes, or by its edges once it has had many
/// passes. `None` where [`stored::locate`] gives that.
pub(crate) fn locate(value: &Bytes, at: Coord) -> Option<Location> {
    if !may_keep(value) {
        return stored::locate(value, at);
    }

    let known = kept().find(value).map(|own| {
        let is_near = own.rect.is_some_and(|rect| rect.meets(&Rect::at(at)));
        own.passes = own.passes.saturating_add(is_near.into());
        is_near.then_some(own.prepared.is_some() || own.passes > PASSES_MAX)
    });
    match known {
        Some(None) => Some(Location::Outside),
        Some(Some(true)) => Some(prepare(value).ok()?.edges().locate(at)),
        Some(Some(false)) => stored::locate(value, at),
        None => {
            keep(value, Some(stored::rect(value)?), None);
            stored::locate(value, at)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Body, Frame};

    fn polygon(number: u32, vertices: u32) -> Bytes {
        let vertex = |at: u32| Coord::new(f64::from(at % vertices), f64::from(number));
        let body = Body::Polygon(vec![(0..=vertices).map(vertex).collect()]);
        wkb::stored(&Frame::plane(0).with(body)).unwrap()
    }

    #[test]
    fn polygons_that_take_turns_are_prepared_once_they_are_frequent() {
        let polygons: Vec<Bytes> = (0..50).map(|number| polygon(number, 100)).collect();
        let test_all = || {
            // Each polygon has one of these points in its box.
            for at in (0..50).map(|number| Coord::new(1.0, f64::from(number))) {
                let found = polygons.iter().filter(|own| locate(own, at) == Some(Location::Border));
                assert_eq!(found.count(), 1);
            }
        };

        (0..PASSES_MAX).for_each(|_| test_all());
        assert!(!polygons.iter().any(is_ready));
        (0..2).for_each(|_| test_all());
        assert!(polygons.iter().all(is_ready));
    }

    #[test]
    fn the_values_that_were_used_last_stay_within_the_bounds() {
        for vertices in [100, 10_000] {
            let (mut kept, first) = (Kept::EMPTY, polygon(0, vertices));
            kept.insert(&first, None, None);
            for number in 1..600 {
                kept.insert(&polygon(number, vertices), None, None);
                assert!(kept.find(&first).is_some());
                assert!(kept.entries.len() <= KEPT_MAX && kept.bytes <= KEPT_BYTES_MAX);
            }
            assert_eq!(kept.bytes, kept.entries.len() * first.len());
        }
    }
}
