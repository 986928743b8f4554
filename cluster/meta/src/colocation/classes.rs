//! Equivalence classes, by union and find.

use std::collections::BTreeMap;

/// Each item is in a class of its own until it is united with another.
#[derive(Clone, Debug, Default)]
pub(super) struct Classes<T>(BTreeMap<T, T>);

impl<T: Copy + Ord> Classes<T> {
    /// The lowest item of an item's class.
    pub(super) fn root(&mut self, mut item: T) -> T {
        let mut root = item;
        while let Some(parent) = self.0.get(&root) {
            root = *parent;
        }
        while let Some(parent) = self.0.get_mut(&item) {
            item = std::mem::replace(parent, root);
        }
        root
    }

    /// False if the two were in one class already.
    pub(super) fn unite(&mut self, one: T, other: T) -> bool {
        let (one, other) = (self.root(one), self.root(other));
        if one != other {
            self.0.insert(one.max(other), one.min(other));
        }
        one != other
    }
}
