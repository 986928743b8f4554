//! What of a long scan is read at the same time.
//!
//! Ranges of other nodes are asked all at once. Those of this node compute here: as many as there are
//! processors for. When there are fewer stretches than that, a range is asked to part what it leaves
//! unread, so that a table in a single range is read at several places, too.

use crate::scan_types::TxnScan;
use crate::txn::Txn;
use base::{Key, KvResult, Span};

impl Txn {
    /// Parts spans at the bounds of ranges; answers the stretches to be read now, and the others.
    pub(crate) async fn stretches(
        &self,
        spans: &[Span],
        share: bool,
    ) -> KvResult<(Vec<Span>, Vec<Span>)> {
        let config = &self.core.env.config;
        let own = self.core.env.transport.local_node();

        let (mut now, mut left, mut here) = (Vec::new(), Vec::new(), 0);

        for span in spans {
            for (stretch, route) in self.core.router.pieces(span).await? {
                let is_here = share && route.leader == Some(own);

                // A range on this node needs a processor here. The others only need a message.
                let has_place = !is_here || here < config.own_scans_max.max(1);
                if has_place && now.len() < config.parallelism {
                    here += usize::from(is_here);
                    now.push(stretch);
                } else {
                    left.push(stretch);
                }
            }
        }

        Ok((now, left))
    }

    /// Into how many parts the rest of a stretch should fall, when there are so many stretches, so that
    /// every place at which this node may read has one.
    pub(crate) fn parts_wanted(&self, request: &TxnScan, stretches: usize) -> u32 {
        let places = self.core.env.config.own_scans_max;
        let is_wanted = request.share && stretches < places;
        if is_wanted { places.div_ceil(stretches.max(1)) as u32 } else { 0 }
    }
}

/// The stretches into which the keys part a span. Keys that do not lie in it part nothing.
pub(crate) fn part_at(mut span: Span, cuts: Vec<Key>) -> Vec<Span> {
    let mut stretches = Vec::with_capacity(cuts.len() + 1);
    for key in cuts {
        if key > span.start && span.contains(&key) {
            stretches.push(Span::new(span.start, key.clone()));
            span.start = key;
        }
    }
    stretches.push(span);
    stretches
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_part_a_span_where_they_lie_in_it() {
        let key = |name: &str| Key::copy_from(name.as_bytes());
        let span = |from, to| Span::new(key(from), key(to));
        let cuts = ["a", "b", "d", "f", "x"].map(key).to_vec();
        let stretches = part_at(span("b", "f"), cuts);
        assert_eq!(stretches, [span("b", "d"), span("d", "f")]);
        assert_eq!(part_at(span("b", "f"), Vec::new()), [span("b", "f")]);
    }
}
