//! Several pieces of a document instead of one.

use super::options::Options;
use super::text::{Piece, Text};

/// A piece that may become a part of the headline.
struct Candidate {
    piece: Piece,
    /// Words of the query in it.
    wanted: usize,
    words: usize,
    is_out: bool,
}

impl Text<'_> {
    pub(super) fn choose_fragments(&mut self, options: &Options) {
        let mut candidates = Vec::new();
        while let Some(cover) = self.next_cover() {
            self.cut(cover, options.words_max, &mut candidates);
        }

        let mut is_empty = true;
        for _ in 0..options.fragments_max {
            // The one with the most words of the query; of equal ones the shortest.
            let open = candidates.iter().enumerate().filter(|(_, candidate)| !candidate.is_out);
            let best = open.max_by_key(|(at, candidate)| {
                (candidate.wanted, std::cmp::Reverse((candidate.words, *at)))
            });
            let Some((best, _)) = best else { break };

            let piece = self.stretch(&candidates[best], options);
            self.select(piece);
            is_empty = false;

            // What this piece has shown must not be shown again.
            for (at, candidate) in candidates.iter_mut().enumerate() {
                let other = candidate.piece;
                let is_apart = other.last < piece.first || other.first > piece.last;
                candidate.is_out |= at == best || !is_apart;
            }
        }

        // Nothing in the document fits the query.
        if is_empty && let Some(piece) = self.beginning(options) {
            self.select(piece);
        }
    }

    /// Cuts a cover into pieces that are short enough and begin and end with words of the query.
    fn cut(&self, cover: Piece, words_max: usize, out: &mut Vec<Candidate>) {
        let mut first = cover.first;
        while first <= cover.last {
            first = (first..=cover.last).find(|at| self.is_wanted(*at)).unwrap_or(cover.last);
            let (mut words, mut wanted) = (0, 0);
            let mut at = first;
            while at <= cover.last && words < words_max {
                words += usize::from(self.is_word(at));
                wanted += usize::from(self.is_wanted(at));
                at += 1;
            }

            // Where the cover is cut, go back to a word of the query.
            let mut last = cover.last;
            if cover.last > at {
                last = at;
                while !self.is_wanted(last) {
                    words -= usize::from(self.is_word(last)).min(words);
                    if last == first {
                        break;
                    }
                    last -= 1;
                }
            }

            out.push(Candidate { piece: Piece { first, last }, wanted, words, is_out: false });

            // The rest of the cover becomes further pieces.
            first = last + 1;
        }
    }

    /// Adds words on both sides as long as there is room.
    fn stretch(&self, candidate: &Candidate, options: &Options) -> Piece {
        let mut piece = candidate.piece;
        let mut words = candidate.words;
        if words >= options.words_max {
            return piece;
        }

        // Half of the room in front, from a good start on.
        let room = (options.words_max - words) / 2;
        let mut added = 0;
        let mut start = piece.first;

        // Words that are shown already belong to another piece.
        while start > 0 && added < room && !self.words[start - 1].is_shown {
            start -= 1;
            added += usize::from(self.is_word(start));
        }
        words += added;

        while start < piece.first && self.is_bad_end(start, options) {
            words -= usize::from(self.is_word(start));
            start += 1;
        }
        piece.first = start;

        // The rest behind, up to a good end.
        let mut end = piece.last;
        while end + 1 < self.words.len()
            && words < options.words_max
            && !self.words[end + 1].is_shown
        {
            end += 1;
            words += usize::from(self.is_word(end));
        }

        while end > piece.last && self.is_bad_end(end, options) {
            end -= 1;
        }
        piece.last = end;
        piece
    }
}
