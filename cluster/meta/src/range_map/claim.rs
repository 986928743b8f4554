//! Gives keys to a range that has reported them.
//!
//! Other ranges lose these keys, unless they hold them with a higher epoch.

use crate::range_map::entry::RangeEntry;
use crate::range_map::{Changes, RangeMap};
use base::Span;

impl RangeMap {
    /// Gives the entry all keys of one of its spans, except those that another range holds with a higher
    /// epoch.
    pub(super) fn claim(&mut self, entry: &RangeEntry, span: &Span) -> Changes {
        let mut changes = Changes::new();
        let touched =
            self.pieces_from(&span.start).take_while(|piece| piece.span().start < span.end);
        let touched: Vec<(RangeEntry, bool)> =
            touched.map(|piece| (piece.clone(), self.yields(piece, entry))).collect();

        // Go through the pieces from left to right. `free_from` is the end of the last piece that
        // keeps its keys.
        let mut free_from = span.start.clone();
        let mut claimed = Vec::new();
        for (piece, yields) in touched {
            // This piece keeps its keys: the entry gets the gap before it.
            if !yields {
                claimed.push((free_from, piece.span().start.clone()));
                free_from = piece.span().end.clone();
                continue;
            }

            self.take_from(&piece, span, &mut changes);
        }

        claimed.push((free_from, span.end.clone()));
        for (from, to) in claimed.into_iter().filter(|(from, to)| from < to) {
            changes.insert(from.clone());
            self.insert(entry.cut(from, to));
        }

        changes
    }

    /// Takes the keys of a span from a piece, which keeps the parts before and behind it.
    fn take_from(&mut self, piece: &RangeEntry, span: &Span, changes: &mut Changes) {
        self.remove(piece);
        changes.insert(piece.span().start.clone());

        let (head, tail) = (piece.span().start.clone(), piece.span().end.clone());
        for (from, to) in [(head, span.start.clone()), (span.end.clone(), tail)] {
            if from < to {
                changes.insert(from.clone());
                self.insert(piece.cut(from, to));
            }
        }
    }

    /// True when a piece loses its keys to a new entry.
    fn yields(&self, piece: &RangeEntry, to: &RangeEntry) -> bool {
        piece.descriptor.range == to.descriptor.range
            || self.is_outdated(piece)
            || piece.descriptor.epoch <= to.descriptor.epoch
    }
}
