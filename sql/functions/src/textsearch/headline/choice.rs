//! The choice of the best piece of a document.

use super::super::matching::{Places, holds};
use super::super::parser::Kind;
use super::options::Options;
use super::text::{Piece, Text, Word};

impl<'a> Text<'a> {
    /// The next piece that fits the query and begins and ends with words of it.
    pub(super) fn next_cover(&mut self) -> Option<Piece> {
        let root = self.root?;
        loop {
            // The first place of each part from here on; the piece ends with the last of them.
            let first = |places: &Places| places.ends.iter().copied().find(|end| *end >= self.next);
            let mut end = None;
            for places in &self.locations {
                end = end.max(Some(first(places)?));
            }
            let end = end?;

            // The last place of each part up to there; the piece begins with the first of them.
            let last = |places: &Places| {
                let starts = places.ends.iter().rev().map(|end| end.saturating_sub(places.width));
                starts.into_iter().find(|start| *start <= end).unwrap_or(0)
            };
            let start = self.locations.iter().map(last).min().unwrap_or(0).max(self.next);
            self.next = start + 1;

            let found = |word: &Word<'_>| word.node.is_some();
            let first =
                self.words.iter().position(|word| found(word) && u32::from(word.position) >= start);
            let last =
                self.words.iter().rposition(|word| found(word) && u32::from(word.position) <= end);
            let (Some(first), Some(last)) = (first, last) else { continue };

            // The words between may still not fit, for example because of a phrase.
            if first <= last && holds(root, &|node, _| self.find(node, first..last + 1)) {
                return Some(Piece { first, last });
            }
        }
    }

    /// A headline should not end here: at a number, a short word, or what is no word.
    pub(super) fn is_bad_end(&self, at: usize, options: &Options) -> bool {
        let word = &self.words[at];
        let is_weak = matches!(
            word.kind,
            Kind::Scientific
                | Kind::Version
                | Kind::Decimal
                | Kind::SignedInteger
                | Kind::UnsignedInteger
                | Kind::Protocol
                | Kind::Entity
        );
        let is_short = word.text.len() <= options.short_word;

        // A word of the query is always a good end.
        (is_weak || !self.is_word(at) || is_short) && !self.is_wanted(at)
    }

    /// The first words of the document, for want of a better piece.
    pub(super) fn beginning(&self, options: &Options) -> Option<Piece> {
        let mut count = 0;
        let mut last = None;
        for at in 0..self.words.len() {
            if count >= options.words_min {
                break;
            }
            count += usize::from(self.is_word(at));
            last = Some(at);
        }
        last.map(|last| Piece { first: 0, last })
    }

    /// One piece: the whole document, or the best cover with words around it.
    pub(super) fn choose_words(&mut self, options: &Options) {
        if options.is_whole {
            // An empty document has no last word.
            if let Some(last) = self.words.len().checked_sub(1) {
                self.select(Piece { first: 0, last });
            }
            return;
        }

        let mut best: Option<(Piece, (bool, usize))> = None;
        while let Some(cover) = self.next_cover() {
            let (piece, count) = self.extend(cover, options);
            let is_covered = piece.first <= cover.first && piece.last >= cover.last;
            // A piece with the whole cover is better than one with more words of the query.
            let value = (is_covered, count);
            let is_better = best.is_none_or(|(before, best)| {
                let ends_better =
                    !self.is_bad_end(piece.last, options) && self.is_bad_end(before.last, options);
                value > best || value == best && ends_better
            });
            if is_better {
                best = Some((piece, value));
            }
        }

        if let Some(piece) = best.map(|(piece, _)| piece).or_else(|| self.beginning(options)) {
            self.select(piece);
        }
    }

    /// Makes a cover longer or shorter, so that it has the wanted number of words and a good end. The
    /// number is that of the query's words in it.
    fn extend(&self, cover: Piece, options: &Options) -> (Piece, usize) {
        let (mut count, mut wanted) = (0, 0);
        let mut piece = Piece { first: cover.first, last: cover.first };
        let mut at = cover.first;
        while at <= cover.last && count < options.words_max {
            count += usize::from(self.is_word(at));
            wanted += usize::from(self.is_wanted(at));
            piece.last = at;
            at += 1;
        }

        // Too long: go back to a good end.
        if count >= options.words_max {
            let mut at = at.min(cover.last);
            while count > options.words_min && self.is_bad_end(at, options) {
                count -= usize::from(self.is_word(at));
                wanted -= usize::from(self.is_wanted(at));
                let Some(before) = at.checked_sub(1) else { break };
                piece.last = before;
                at = before;
            }
            return (piece, wanted);
        }

        // There is room: go on to a good end, the last word of the cover included.
        for at in at - 1..self.words.len() {
            if count >= options.words_max {
                break;
            }
            if at > cover.last {
                count += usize::from(self.is_word(at));
                wanted += usize::from(self.is_wanted(at));
            }
            piece.last = at;
            if !self.is_bad_end(at, options) && count >= options.words_min {
                break;
            }
        }

        // The document ended before: begin earlier.
        if count < options.words_min {
            let (first, added) = self.earlier_start(cover.first, count, options);
            return (Piece { first, ..piece }, wanted + added);
        }
        (piece, wanted)
    }

    /// Where a piece that has only `count` words must begin instead, and how many words of the query
    /// that adds.
    fn earlier_start(&self, start: usize, mut count: usize, options: &Options) -> (usize, usize) {
        let mut wanted = 0;
        for at in (0..start).rev() {
            count += usize::from(self.is_word(at));
            wanted += usize::from(self.is_wanted(at));
            let is_enough = count >= options.words_min && !self.is_bad_end(at, options);
            if count >= options.words_max || is_enough {
                return (at, wanted);
            }
        }
        (0, wanted)
    }
}
