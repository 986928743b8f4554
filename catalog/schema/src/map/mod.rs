//! A sorted map whose copies share what they have in common.
//!
//! The catalog of a process is one value that many readers hold while the next one is made from it.
//! Entries lie in a tree; a copy holds the same root, and a change replaces only the nodes on the way
//! to its entry. So a copy costs one counter, and a change costs a few small nodes, however many
//! entries there are. No crate replaces it: `rpds` cannot list differences, and `imbl` has no permissive licence.

mod differences;

use std::cmp::Ordering;
use std::sync::Arc;

/// Most entries of a node; one that grows beyond is cut in half. A change copies the nodes on its way.
const NODE_LEN_MAX: usize = 32;

/// A sorted map that is cheap to copy.
#[derive(Clone, Debug)]
pub struct Map<K, V> {
    root: Arc<Node<K, V>>,
    len: usize,
}

/// None of them is empty, except for the root of an empty map.
#[derive(Clone, Debug)]
enum Node<K, V> {
    Leaf(Vec<(K, V)>),
    /// Each node below with its first key.
    Branch(Vec<(K, Arc<Node<K, V>>)>),
}

impl<K, V> Default for Map<K, V> {
    fn default() -> Self {
        Map { root: Arc::default(), len: 0 }
    }
}

impl<K, V> Map<K, V> {
    /// The value of the key that `order` calls equal; `order` compares a key with the wanted one.
    pub fn find(&self, order: impl Fn(&K) -> Ordering) -> Option<&V> {
        let mut node = &*self.root;
        loop {
            match node {
                Node::Leaf(entries) => {
                    let place = entries.binary_search_by(|(key, _)| order(key)).ok()?;
                    return Some(&entries[place].1);
                }
                Node::Branch(below) => node = &below[place_below(below, &order)].1,
            }
        }
    }

    /// Entries from the first key that is not before the wanted one, in order. Many keys may equal
    /// it: those that begin alike.
    pub fn from(&self, order: impl Fn(&K) -> Ordering) -> Iter<'_, K, V> {
        let is_before = |key: &K| order(key) == Ordering::Less;
        let mut node = &*self.root;
        let mut above = Vec::new();
        loop {
            match node {
                Node::Leaf(entries) => {
                    let skipped = entries.partition_point(|(key, _)| is_before(key));
                    return Iter { above, leaf: entries[skipped..].iter() };
                }
                Node::Branch(below) => {
                    // The last node that begins before the wanted key may still hold it.
                    let place = below.partition_point(|(key, _)| is_before(key)).saturating_sub(1);
                    above.push(below[place + 1..].iter());
                    node = &below[place].1;
                }
            }
        }
    }

    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// True for a copy that has not changed since. Maps that were made apart are not, whatever they hold.
    pub fn is_copy_of(&self, other: &Map<K, V>) -> bool {
        Arc::ptr_eq(&self.root, &other.root)
    }

    /// All entries, in order.
    pub fn iter(&self) -> Iter<'_, K, V> {
        self.from(|_| Ordering::Greater)
    }
}

impl<K: Ord + Clone, V: Clone> Map<K, V> {
    /// The value of a key.
    pub fn get(&self, key: &K) -> Option<&V> {
        self.find(|other| other.cmp(key))
    }

    /// Sets the value of a key.
    pub fn insert(&mut self, key: K, value: V) {
        let (is_new, second) = Arc::make_mut(&mut self.root).insert(key, value);
        self.len += usize::from(is_new);

        // A root that was cut in half gets a new one above the halves.
        if let Some(second) = second {
            let halves = [self.root.clone(), second].into_iter();
            let below = halves.filter_map(|half| Some((half.first()?.clone(), half))).collect();
            self.root = Arc::new(Node::Branch(below));
        }
    }

    /// Takes a key out.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        // Most nodes are shared, and would be copied for nothing.
        self.get(key)?;
        let value = Arc::make_mut(&mut self.root).remove(key)?;
        self.len -= 1;

        // A branch with a single node below it is a step for nothing.
        while let Node::Branch(below) = &*self.root
            && below.len() <= 1
        {
            self.root = below.first().map_or_else(Arc::default, |(_, only)| only.clone());
        }
        Some(value)
    }
}

impl<K: Ord + Clone, V: Clone + PartialEq> PartialEq for Map<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len && self.unshared(other).all(|(_, own, other)| own == other)
    }
}

impl<K: Ord + Clone, V: Clone> FromIterator<(K, V)> for Map<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Map::default();
        entries.into_iter().for_each(|(key, value)| map.insert(key, value));
        map
    }
}

impl<'a, K, V> IntoIterator for &'a Map<K, V> {
    type Item = &'a (K, V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Iter<'a, K, V> {
        self.iter()
    }
}

impl<K, V> Default for Node<K, V> {
    fn default() -> Self {
        Node::Leaf(Vec::new())
    }
}

impl<K: Ord + Clone, V: Clone> Node<K, V> {
    fn first(&self) -> Option<&K> {
        match self {
            Node::Leaf(entries) => entries.first().map(|(key, _)| key),
            Node::Branch(below) => below.first().map(|(key, _)| key),
        }
    }

    /// True for a key that was not there; the second half, if the node has grown too long.
    fn insert(&mut self, key: K, value: V) -> (bool, Option<Arc<Self>>) {
        match self {
            Node::Leaf(entries) => {
                let place = entries.binary_search_by(|(other, _)| other.cmp(&key));
                match place {
                    Ok(place) => entries[place].1 = value,
                    Err(place) => entries.insert(place, (key, value)),
                }
                (place.is_err(), second_half(entries).map(|half| Arc::new(Node::Leaf(half))))
            }
            Node::Branch(below) => {
                let place = place_below(below, &|other: &K| other.cmp(&key));
                let (first, node) = &mut below[place];
                if key < *first {
                    *first = key.clone();
                }

                // This copies the node only if another map holds it too.
                let (is_new, second) = Arc::make_mut(node).insert(key, value);
                if let Some(second) = second
                    && let Some(first) = second.first().cloned()
                {
                    below.insert(place + 1, (first, second));
                }
                (is_new, second_half(below).map(|half| Arc::new(Node::Branch(half))))
            }
        }
    }

    fn remove(&mut self, key: &K) -> Option<V> {
        match self {
            Node::Leaf(entries) => {
                let place = entries.binary_search_by(|(other, _)| other.cmp(key)).ok()?;
                Some(entries.remove(place).1)
            }
            Node::Branch(below) => {
                let place = place_below(below, &|other: &K| other.cmp(key));
                let (first, node) = &mut below[place];
                let value = Arc::make_mut(node).remove(key)?;

                // Searches go by the first key of each node, so none may be empty.
                match node.first() {
                    Some(now) if now == first => {}
                    Some(now) => *first = now.clone(),
                    None => drop(below.remove(place)),
                }
                Some(value)
            }
        }
    }
}

/// The node in which a key is, if it is anywhere.
fn place_below<K, N>(below: &[(K, N)], order: &impl Fn(&K) -> Ordering) -> usize {
    below.partition_point(|(first, _)| order(first) != Ordering::Greater).saturating_sub(1)
}

fn second_half<T>(entries: &mut Vec<T>) -> Option<Vec<T>> {
    (entries.len() > NODE_LEN_MAX).then(|| entries.split_off(NODE_LEN_MAX / 2))
}

/// Entries of a map, in order.
pub struct Iter<'a, K, V> {
    /// What is left of the nodes on the way to the leaf.
    above: Vec<std::slice::Iter<'a, (K, Arc<Node<K, V>>)>>,
    leaf: std::slice::Iter<'a, (K, V)>,
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = &'a (K, V);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some(entry) = self.leaf.next() {
                return Some(entry);
            }

            // On to the next leaf: down from the lowest node that has any left.
            match self.above.last_mut()?.next() {
                None => drop(self.above.pop()),
                Some((_, node)) => match &**node {
                    Node::Leaf(entries) => self.leaf = entries.iter(),
                    Node::Branch(below) => self.above.push(below.iter()),
                },
            }
        }
    }
}

#[cfg(test)]
mod tests;
