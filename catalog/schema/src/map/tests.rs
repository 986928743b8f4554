use super::*;
use std::collections::BTreeMap;

/// Many changes in a fixed shuffled order, next to a map of the standard library.
#[test]
fn it_is_a_sorted_map() {
    let mut ours = Map::default();
    let mut known = BTreeMap::new();
    let mut number = 1u32;
    for step in 0..20_000u32 {
        number = number.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        let key = number >> 20;
        if number & 0x300 == 0 {
            assert_eq!(ours.remove(&key), known.remove(&key));
        } else {
            ours.insert(key, step);
            known.insert(key, step);
        }
    }
    assert!(ours.iter().map(|(k, v)| (*k, *v)).eq(known.iter().map(|(k, v)| (*k, *v))));
    assert_eq!(ours.len(), known.len());
    for key in 0..5_000 {
        assert_eq!(ours.get(&key), known.get(&key));
        let first = ours.from(|other| other.cmp(&key)).next().map(|(key, _)| *key);
        assert_eq!(first, known.range(key..).next().map(|(key, _)| *key));
    }
}

#[test]
fn keys_that_begin_alike_are_found_from_the_first_on() {
    let mut map = Map::default();
    let keys = (0..10u32).flat_map(|first| (0..1_000u32).map(move |second| (first, second)));
    keys.for_each(|key| map.insert(key, ()));
    for first in 0..10 {
        let alike = map.from(|key: &(u32, u32)| key.0.cmp(&first));
        let alike = alike.take_while(|(key, ())| key.0 == first).map(|(key, ())| key.1);
        assert!(alike.eq(0..1_000));
    }
}

#[test]
fn a_copy_keeps_what_it_had() {
    let mut map = Map::default();
    (0..1_000).for_each(|key| map.insert(key, key));
    let before = map.clone();
    (0..1_000).for_each(|key| assert_eq!(map.remove(&key), Some(key)));
    assert_eq!(before.iter().count(), 1_000);
    assert_eq!(map.iter().count(), 0);
    assert_eq!(map.from(|key| key.cmp(&5)).count(), 0);
}

/// A change replaces the nodes on its way and shares the others.
#[test]
fn a_change_copies_one_way() {
    fn leaves<'a>(node: &'a Arc<Node<u32, u32>>, out: &mut Vec<&'a Arc<Node<u32, u32>>>) {
        match &**node {
            Node::Leaf(_) => out.push(node),
            Node::Branch(below) => below.iter().for_each(|(_, node)| leaves(node, out)),
        }
    }
    let mut map = Map::default();
    (0..10_000).for_each(|key| map.insert(key, key));
    let before = map.clone();
    map.insert(5_000, 0);
    let (mut old, mut new) = (Vec::new(), Vec::new());
    leaves(&before.root, &mut old);
    leaves(&map.root, &mut new);
    let shared = new.iter().zip(&old).filter(|(a, b)| Arc::ptr_eq(a, b)).count();
    assert_eq!(shared, new.len() - 1);
}
