//! Cuts by load. The older half of the samples proposes cuts, and one counts only if it would relieve the leader of the newer
//! ones too. Ascending keys and a single hot row fail that test, and so do cuts that most commits would cross.

use super::{around, from_key, spread};
use crate::replica::load::{RequestKind, Sample};
use base::colocation::{AffinitySet, COMMIT_COST, CROSSING_COST, CutRequest, Group, with_gaps};
use base::layout::{INDEX_PREFIX_LEN, bucket_of, index_span, split_key};
use base::{Key, Span, SpanSet};
use std::collections::BTreeMap;

/// How many samples a decision needs, and one that lets many commits cross.
const SAMPLES_MIN: usize = 48;
const SAMPLES_FOR_CROSSING: usize = 192;

/// Times the root of the number of crossing commits. Each adds about 3 to a side, so this is nearly three standard deviations.
const MARGIN_FACTOR: u32 = 8;

/// So many of the busiest groups propose cuts.
const GROUPS_MAX: usize = 8;

/// Finds the first row among some keys. A sample may be the bound of a scan, and a cut lies in front of a row.
pub(super) type RowFinder<'a> = &'a dyn Fn(&SpanSet) -> Option<Key>;

/// A cut for all requests. It divides no affinity set, since replicas can take its reads.
pub(crate) fn by_load(
    samples: Vec<Sample>,
    owned: &SpanSet,
    sets: &[AffinitySet],
    row: RowFinder<'_>,
) -> Option<SpanSet> {
    best_cut(samples, owned, sets, false, row)
}

/// A cut for the requests of writers, if those alone fill the leader.
pub(crate) fn by_writes(
    mut samples: Vec<Sample>,
    owned: &SpanSet,
    request: &CutRequest,
    row: RowFinder<'_>,
) -> Option<SpanSet> {
    let leaders = request.leaders.0 as usize;
    if leaders < 2 {
        return None;
    }

    samples.retain(|sample| sample.keys.iter().all(|key| owned.contains(key)));
    best_cut(samples.clone(), owned, &request.sets, true, row).or_else(|| {
        let is_possible = leaders > 2 && samples.len() >= SAMPLES_FOR_CROSSING;
        let mut sets = request.sets.iter().filter(|set| is_possible && set.is_kept_whole);
        sets.find_map(|set| spread::first_cut(&samples, owned, set, leaders, row))
    })
}

/// Of the cuts that relieve the leader, the one that fewest commits cross.
fn best_cut(
    mut samples: Vec<Sample>,
    owned: &SpanSet,
    sets: &[AffinitySet],
    is_for_writes: bool,
    row: RowFinder<'_>,
) -> Option<SpanSet> {
    let older = older_keys(&mut samples, owned)?;
    let halve = |keys: &SpanSet| {
        let key = middle(older.iter().filter(|key| keys.contains(key)).cloned().collect())?;
        Some(from_key(keys, row(&from_key(keys, key))?))
    };

    // Only a cut of a later tier parts what those of the earlier ones keep together.
    let mut tiers: [Vec<SpanSet>; 3] = Default::default();
    let units: Vec<SpanSet> = sets.iter().map(|set| set.spans().intersect(owned)).collect();
    let loose = owned.subtract(&units.iter().flatten().cloned().collect());
    tiers[0].extend(halve(owned).map(|cut| around(&cut, &units)));
    let mut halves: Vec<SpanSet> = halve(&loose).into_iter().collect();
    tiers[0].extend(halves.clone());

    for (set, group, values) in busiest_groups(sets, &older) {
        let tier = usize::from(sets[set].is_kept_whole);
        tiers[0].push(units[set].clone());
        tiers[1].push(group.spans());
        let Some(value) = middle(values) else {
            let half = halve(&group.spans().intersect(owned));
            tiers[1].extend(half.clone());
            halves.extend(half);
            continue;
        };

        let [from, above] =
            [value.clone(), group.next_value(&value)].map(|from| group.between(&from, &Key::max()));
        let tenant = group.with_value(&value).intersect(owned);
        halves.push(from.clone());
        tiers[2].extend(halve(&tenant));
        tiers[tier].extend([from, above, tenant]);
    }
    // With a global index beside a group, no side gains unless both are divided.
    tiers[1].push(halves.iter().flatten().cloned().collect());

    let divides_set = |cut: &SpanSet| {
        let mut whole = sets.iter().zip(&units).filter(|(set, _)| set.is_kept_whole);
        whole.any(|(_, unit)| !cut.is_disjoint(unit) && !cut.is_superset(unit))
    };
    let cuts =
        tiers.iter().enumerate().flat_map(|(tier, cuts)| cuts.iter().map(move |cut| (tier, cut)));
    let relieving = cuts.filter_map(|(tier, cut)| {
        let cost = relief(&samples, cut, tier == 2)?;
        let parts_commits = divides_set(cut) || (tier == 2 && 4 * cost.crossing > cost.commits);
        (is_for_writes || !parts_commits)
            .then_some(((tier == 2, cost.crossing, tier, cost.busier_side()), cut))
    });
    let Some((_, cut)) = relieving.min_by_key(|(rank, _)| *rank) else {
        return between_buckets(&samples, &older).map(|cut| cut.intersect(owned));
    };

    let is_unused = |gap: &Span| !older.iter().any(|key| gap.contains(key));
    let members = sets.iter().flat_map(AffinitySet::members);
    Some(with_gaps(&cut.intersect(owned), members, is_unused).intersect(owned))
}

/// Drops the samples of keys that the range has given away, and returns the keys of the older half.
fn older_keys(samples: &mut Vec<Sample>, owned: &SpanSet) -> Option<Vec<Key>> {
    samples.retain(|sample| points(sample).iter().all(|key| owned.contains(key)));
    (samples.len() >= SAMPLES_MIN)
        .then(|| samples[..samples.len() / 2].iter().flat_map(points).cloned().collect())
}

fn points(sample: &Sample) -> &[Key] {
    if sample.kind == RequestKind::Scan { &sample.keys[..1] } else { &sample.keys }
}

fn middle(mut keys: Vec<Key>) -> Option<Key> {
    keys.sort_unstable();
    keys.get(keys.len() / 2).cloned()
}

/// Each with the place of its set, and the values of the keys.
fn busiest_groups<'s>(sets: &'s [AffinitySet], keys: &[Key]) -> Vec<(usize, &'s Group, Vec<Key>)> {
    let mut by_index: BTreeMap<(u32, u16), Vec<&Key>> = BTreeMap::new();
    for (key, (storage, index, _)) in keys.iter().filter_map(|key| Some((key, split_key(key)?))) {
        by_index.entry((storage, index)).or_default().push(key);
    }

    let mut groups = Vec::new();
    for (at, group) in sets
        .iter()
        .enumerate()
        .flat_map(|(at, set)| set.groups.iter().map(move |group| (at, group)))
    {
        let (mut count, mut values) = (0, Vec::new());
        for member in &group.members {
            let own = by_index.get(&(member.storage, member.index)).map_or(&[][..], Vec::as_slice);
            count += own.len();
            values.extend(own.iter().filter_map(|key| member.value(key)));
        }
        groups.extend((count > 0).then_some((count, (at, group, values))));
    }

    groups.sort_by_key(|(count, _)| std::cmp::Reverse(*count));
    groups.into_iter().take(GROUPS_MAX).map(|(_, group)| group).collect()
}

/// Whoever declares hash buckets wants them spread, whatever else their commits write.
fn between_buckets(samples: &[Sample], older: &[Key]) -> Option<SpanSet> {
    let key = middle(older.iter().filter(|key| bucket_of(key).is_some()).cloned().collect())?;
    let index = split_key(&key).map(|(storage, index, _)| index_span(storage, index))?;
    let keys: Vec<&Key> =
        samples.iter().flat_map(points).filter(|key| index.contains(key)).collect();

    let bucket = Key::copy_from(&key[..=INDEX_PREFIX_LEN]);
    let bounds = [bucket.after(), bucket].map(|bound| {
        let below = keys.iter().filter(|key| ***key < bound).count();
        (below.min(keys.len() - below), bound)
    });
    let (smaller_side, bound) = bounds.into_iter().max()?;
    (16 * smaller_side >= samples.len()).then(|| Span::new(bound, index.end).into())
}

/// The cost of a cut, if it takes a quarter off the leader's work.
fn relief(samples: &[Sample], cut: &SpanSet, is_inside_value: bool) -> Option<Cost> {
    let [all, newer] =
        [samples, &samples[samples.len() / 2..]].map(|samples| Cost::of(samples, cut));
    let is_certain = 4 * all.crossing <= all.commits || samples.len() >= SAMPLES_FOR_CROSSING;

    // A transaction runs at one leader. If the cut parts most of them, its locks at the other are work for both.
    let parts_writers = if is_inside_value {
        4 * all.crossing > all.commits
    } else {
        3 * all.crossing > 2 * all.commits
    };
    let relieves = |cost: &Cost, margin: u32| {
        4 * (cost.busier_side() + margin) + 3 * cost.locks * u32::from(parts_writers)
            <= 3 * cost.whole
    };

    // A busy range is asked again and again, and one sample with few crossings by chance would divide it for good.
    let margin = (MARGIN_FACTOR.pow(2) * all.crossing).isqrt();
    (is_certain && relieves(&all, margin) && relieves(&newer, 0)).then_some(all)
}

/// The work of one leader, and that of the two after a cut.
#[derive(Default)]
struct Cost {
    whole: u32,
    sides: [u32; 2],
    commits: u32,
    crossing: u32,
    locks: u32,
}

impl Cost {
    fn of(samples: &[Sample], cut: &SpanSet) -> Cost {
        let mut cost = Cost::default();
        for sample in samples {
            let sides = match (sample.kind, &sample.keys[..]) {
                (RequestKind::Scan, [start, end]) if start < end => {
                    let span = Span::new(start.clone(), end.clone());
                    [!cut.covers(&span), cut.overlaps(&span)]
                }
                (_, keys) => {
                    [false, true].map(|side| keys.iter().any(|key| cut.contains(key) == side))
                }
            };

            let crosses = sides == [true; 2];
            let (before, after, commits) = match sample.kind {
                RequestKind::Lookup | RequestKind::Lock | RequestKind::Scan => (1, 1, 0),
                RequestKind::Commit if crosses => (COMMIT_COST, CROSSING_COST, 1),
                RequestKind::Commit => (COMMIT_COST, COMMIT_COST, 1),
                RequestKind::Prewrite => (CROSSING_COST, CROSSING_COST, 1),
            };

            cost.whole += before;
            cost.locks += u32::from(sample.kind == RequestKind::Lock);
            cost.commits += commits;
            cost.crossing += commits * u32::from(crosses);
            for (sum, is_used) in cost.sides.iter_mut().zip(sides) {
                *sum += after * u32::from(is_used);
            }
        }
        cost
    }

    fn busier_side(&self) -> u32 {
        self.sides[0].max(self.sides[1])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::codec::{Direction, put_i32, put_present};
    use base::colocation::{KeyForm, LeadingColumn, Member};
    use base::layout::{FIRST_BUCKET, index_prefix};

    fn key(table: u32, value: u32, row: u32) -> Key {
        let mut key = index_prefix(table, 1);
        for number in [value, row] {
            put_present(&mut key, Direction::Asc, |out| put_i32(out, number as i32));
        }
        key.into()
    }

    fn scattered(number: u32) -> u32 {
        number * 617 % 1000
    }

    /// The cut for transactions that read their first key so many times, and then write all. Tables 1 and 2 are a group.
    fn cut_for(reads: usize, keys: impl Fn(u32) -> Vec<Key>) -> Option<SpanSet> {
        let samples = (0..).map(keys).flat_map(|keys| {
            let read = Sample { keys: keys[..1].to_vec(), kind: RequestKind::Lookup };
            std::iter::repeat_n(read, reads).chain([Sample { keys, kind: RequestKind::Commit }])
        });
        let key =
            Some(LeadingColumn { column: 1, family: 0, form: KeyForm::Int4, is_descending: false });
        let members =
            [1, 2].map(|storage| Member { storage, index: 1, key, gap_end: Key::MIN }).into();
        let sets = [AffinitySet { groups: vec![Group { members }], is_kept_whole: false }];
        by_load(samples.take(256).collect(), &SpanSet::all(), &sets, &|keys| {
            Some(keys.start().clone())
        })
    }

    #[test]
    fn a_split_is_offered_only_where_it_relieves_the_leader() {
        let cut = cut_for(0, |n| vec![key(3, scattered(n), 0)]).expect("a cut");
        assert!(!cut.contains(&key(3, 350, 0)) && cut.contains(&key(3, 650, 0)));
        assert_eq!(cut_for(0, |n| vec![key(3, n, 0)]), None, "ascending keys");
        assert_eq!(cut_for(0, |_| vec![key(3, 7, 0)]), None, "one hot row");

        let with_history = |n| vec![key(3, scattered(n), 0), key(4, n, 0)];
        assert_eq!(cut_for(2, with_history), None, "commits over both halves");
        assert!(cut_for(15, with_history).is_some(), "mostly reads");
    }

    #[test]
    fn a_lucky_sample_does_not_part_commits() {
        // Half of the commits cross the best cut. It saves a fifth beside 3 reads, and two fifths beside 20.
        let cuts = |reads: usize| {
            let cuts = (0..200).filter_map(|round: u64| {
                let random = |n: u32, table: u32| {
                    let seed = (round << 16) + u64::from(8 * n + table);
                    let mix = |x: u64| (x ^ (x >> 32)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
                    key(table, (mix(mix(mix(seed))) >> 44) as u32, 0)
                };
                cut_for(reads, |n| vec![random(n, 1), random(n, 3)])
            });
            cuts.count()
        };
        assert_eq!(cuts(3), 0);
        assert!(cuts(20) > 20);
    }

    #[test]
    fn long_writers_are_not_parted_for_their_many_locks() {
        let samples = (0..12).flat_map(|n| {
            let keys: Vec<Key> = (0..20).map(|row| key(3 + row / 10, n, row)).collect();
            let locks = keys
                .clone()
                .into_iter()
                .map(|key| Sample { keys: vec![key], kind: RequestKind::Lock });
            locks.chain([Sample { keys, kind: RequestKind::Commit }])
        });
        assert_eq!(
            by_load(samples.collect(), &SpanSet::all(), &[], &|keys| Some(keys.start().clone())),
            None
        );
    }

    #[test]
    fn a_group_is_cut_between_its_values() {
        let cut = cut_for(2, |n| vec![key(1, n % 4, n), key(2, n % 4, n)]).expect("a cut");
        for table in [1, 2] {
            assert!(!cut.contains(&key(table, 1, 9999)) && cut.contains(&key(table, 2, 0)));
        }
        assert_eq!(
            cut_for(2, |n| vec![key(1, 7, scattered(n)), key(2, 7, n)]),
            None,
            "one tenant that writes"
        );
        assert!(
            cut_for(2, |n| vec![key(1, 7, scattered(n))]).is_some(),
            "its rows are independent"
        );
    }

    /// The tables as one set, each a group of its own.
    fn set_of(tables: &[u32], leaders: u32) -> CutRequest {
        let group = |&storage: &u32| Group {
            members: vec![Member { storage, index: 1, key: None, gap_end: Key::MIN }],
        };
        CutRequest {
            sets: vec![AffinitySet {
                groups: tables.iter().map(group).collect(),
                is_kept_whole: true,
            }],
            bytes_max: 0,
            colocated_bytes_max: 0,
            is_busy: true,
            leaders: base::codec::Since(leaders),
        }
    }

    fn start(keys: &SpanSet) -> Option<Key> {
        Some(keys.start().clone())
    }

    #[test]
    fn reads_do_not_divide_a_set() {
        let read =
            |n| Sample { keys: vec![key(1 + n % 2, scattered(n), 0)], kind: RequestKind::Lookup };
        let cut = |tables: &[u32]| {
            by_load((0..256).map(read).collect(), &SpanSet::all(), &set_of(tables, 0).sets, &start)
        };
        assert_eq!(cut(&[1, 2]), None);
        assert!(cut(&[1]).is_some(), "unrelated tables part");
    }

    #[test]
    fn writes_divide_a_set_if_there_are_enough_leaders() {
        let cut = |leaders, value: fn(u32) -> u32| {
            let samples = (0..128).flat_map(|n| {
                let keys = [1, 2, 3].map(|table| key(table, value(n * table), 0));
                let locks =
                    keys.clone().map(|key| Sample { keys: vec![key], kind: RequestKind::Lock });
                locks.into_iter().chain([Sample { keys: keys.into(), kind: RequestKind::Commit }])
            });
            by_writes(samples.collect(), &SpanSet::all(), &set_of(&[1, 2, 3], leaders), &start)
        };

        assert_eq!(
            [0, 2, 3, 9].map(|leaders| cut(leaders, scattered).is_some()),
            [false, false, false, true]
        );
        assert_eq!(cut(9, |n| n), None, "every commit would still reach the last ranges");
    }

    /// The cut for replies, which write table 1 without a lock, lock two rows of 2 and one of 3, and insert into 4 and 5.
    fn cut_for_replies(leaders: u32, id: fn(u32) -> u32) -> Option<[bool; 5]> {
        let samples = (0..72).flat_map(|n| {
            let [entry, author, reader, topic] = [(1, 3), (2, 5), (2, 7), (3, 11)]
                .map(|(table, step)| key(table, scattered(n * step), 0));
            let [post, notice] = [4, 5].map(|table| key(table, id(n), 0));
            let locks = [&post, &topic, &topic, &author, &author, &notice, &reader]
                .map(|key| Sample { keys: vec![key.clone()], kind: RequestKind::Lock });
            let keys = vec![entry, author, reader, topic, post, notice];
            locks.into_iter().chain([Sample { keys, kind: RequestKind::Commit }])
        });
        let request = set_of(&[1, 2, 3, 4, 5], leaders);
        let cut = by_writes(samples.collect(), &SpanSet::all(), &request, &start)?;
        Some([1, 2, 3, 4, 5].map(|table| cut.contains(&key(table, 500, 0))))
    }

    #[test]
    fn the_ends_of_indexes_stay_with_the_entries_that_need_no_lock() {
        let parents = Some([false, true, true, false, false]);
        assert_eq!(cut_for_replies(9, |n| n), parents);
        assert_eq!(cut_for_replies(9, |n| 999 - n), parents, "descending keys");
        assert_eq!(cut_for_replies(9, |n| n / 3 + n % 3 * 4), parents, "blocks of a sequence");
    }

    #[test]
    fn a_set_stays_whole_if_its_followers_would_lose_what_its_leader_gains() {
        assert_eq!(cut_for_replies(6, |n| n), None);
    }

    #[test]
    fn hash_buckets_are_spread_although_their_keys_ascend() {
        let entry = |n: u32| {
            Key::from(
                [index_prefix(4, 2), vec![FIRST_BUCKET + (n % 4) as u8], n.to_be_bytes().into()]
                    .concat(),
            )
        };
        let cut = cut_for(0, |n| vec![key(4, n, 0), entry(n)]).expect("a cut");
        assert_eq!([0, 1, 2, 3].map(|n| cut.contains(&entry(n))), [false, false, true, true]);
    }
}
