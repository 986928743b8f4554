//! The search for all that depends on some objects.

use super::graph::{Graph, PartOf};
use super::{Address, Kind};
use catalog::Oid;
use rustc_hash::FxHashMap;

/// Why something is among the targets.
#[derive(Clone, Copy, Default)]
pub(super) struct Reasons {
    /// The statement names it.
    pub(super) is_named: bool,
    /// Its table goes.
    pub(super) is_part: bool,
    /// It goes with something, or is a part of it.
    pub(super) is_automatic: bool,
}

impl Reasons {
    fn add(&mut self, other: Reasons) {
        self.is_named |= other.is_named;
        self.is_part |= other.is_part;
        self.is_automatic |= other.is_automatic;
    }
}

/// The objects on the way to the one that is looked at, the last one on top.
pub(super) type Path = Vec<(Address, Reasons)>;

/// A search for everything that goes.
pub(super) struct Search<'g> {
    pub(super) graph: &'g Graph,
    pub(super) named: &'g [Address],
    pub(super) found: Vec<(Address, Option<Address>, Reasons)>,
    /// Places in `found` by class and OID.
    pub(super) places: FxHashMap<(Oid, Oid), Vec<usize>>,
}

impl Search<'_> {
    /// Adds an object behind everything that needs it.
    pub(super) fn visit(
        &mut self,
        address: Address,
        reasons: Reasons,
        path: &mut Path,
    ) -> Result<(), PartOf> {
        if is_on(path, address, reasons) || self.is_found(address, reasons) {
            return Ok(());
        }

        // A part of something is dropped by dropping the whole.
        let graph = self.graph;
        let wholes = graph.needed_by(address).filter(|edge| edge.kind.is_part());
        for edge in wholes.filter(|edge| Some(edge.on) != graph.open_extension) {
            // `DROP INDEX` of the index of a constraint fails, unless the constraint is named as
            // well.
            if path.is_empty() {
                return match self.is_named(edge.on) {
                    true => Ok(()),
                    false => Err(PartOf(edge.on)),
                };
            }
            if !is_on(path, edge.on, Reasons::default()) {
                // The whole is dropped, and the part with it.
                self.visit(edge.on, Reasons::default(), path)?;
                self.is_found(address, reasons);
                return Ok(());
            }
        }

        path.push((address, reasons));
        for (dependent, why) in dependents(graph, address) {
            self.visit(dependent, why, path)?;
        }

        // The visits above may have found further reasons for this object.
        let reasons = path.pop().map_or(reasons, |(_, reasons)| reasons);
        self.places.entry((address.class, address.oid)).or_default().push(self.found.len());
        self.found.push((address, path.last().map(|(on, _)| *on), reasons));
        Ok(())
    }

    /// True when the statement names an object, or the whole that it is a column of.
    fn is_named(&self, address: Address) -> bool {
        let covers = |named: &Address| named.part == 0 || named.part == address.part;
        self.named.iter().any(|named| named.is_same_object(address) && covers(named))
    }

    /// True when the object, or the whole that it is a part of, is known to go.
    fn is_found(&mut self, address: Address, why: Reasons) -> bool {
        let mut is_found = false;
        for place in self.places.get(&(address.class, address.oid)).into_iter().flatten() {
            let (found, _, reasons) = &mut self.found[*place];
            is_found |= meet(*found, reasons, address, why);
        }
        is_found
    }
}

/// What needs an object, the newest first.
fn dependents(graph: &Graph, address: Address) -> Vec<(Address, Reasons)> {
    let mut dependents: Vec<(Address, Reasons)> = graph
        .dependents(address.oid)
        .into_iter()
        .filter(|edge| address.part == 0 || edge.on.part == address.part)
        .filter(|edge| !edge.dependent.is_same_object(address))
        .map(|edge| {
            let is_automatic = edge.kind != Kind::Normal;
            (edge.dependent, Reasons { is_automatic, ..Reasons::default() })
        })
        .collect();
    dependents.sort_by_cached_key(|(dependent, _)| {
        (std::cmp::Reverse(graph.age(*dependent)), dependent.class, dependent.part)
    });
    dependents
}

/// The same for objects that are being looked at.
fn is_on(path: &mut Path, address: Address, why: Reasons) -> bool {
    let mut is_on = false;
    for (met, reasons) in path {
        is_on |= meet(*met, reasons, address, why);
    }
    is_on
}

/// Adds the reasons for an object to those of a known one, if it is the same or a part of the other.
fn meet(known: Address, reasons: &mut Reasons, address: Address, why: Reasons) -> bool {
    if !known.is_same_object(address) {
        return false;
    }
    if known.part == address.part {
        reasons.add(why);
        return true;
    }

    // The whole goes, and the known part goes with it.
    if address.part == 0 {
        reasons.add(Reasons { is_part: true, ..why });
    }
    known.part == 0
}
