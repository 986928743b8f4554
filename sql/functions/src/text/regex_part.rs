//! The parts of a regular expression whose matches are chosen one by one.

/// What a part would like its match to be.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Greediness {
    #[default]
    None,
    Longest,
    Shortest,
}

impl Greediness {
    /// The wish of the first part that has one.
    pub(super) fn or(self, other: Greediness) -> Greediness {
        if self == Greediness::None { other } else { self }
    }

    pub(super) fn contradicts(self, other: Greediness) -> bool {
        self != Greediness::None && other != Greediness::None && self != other
    }
}

/// A part, with its pattern without groups.
#[derive(Debug, Default)]
pub(super) struct Part {
    pub(super) pattern: String,
    pub(super) wish: Greediness,
    pub(super) kind: Kind,
    /// It holds groups, or parts with different wishes.
    pub(super) is_mixed: bool,
    pub(super) has_groups: bool,
}

impl Part {
    /// A part in which nothing counts but where it ends.
    pub(super) fn plain(pattern: String, wish: Greediness) -> Part {
        Part { pattern, wish, ..Part::default() }
    }
}

#[derive(Debug, Default)]
pub(super) enum Kind {
    /// Nothing inside counts.
    #[default]
    Plain,
    Group(usize, Box<Part>),
    OneOf(Vec<Part>),
    /// One behind the other.
    Pair(Box<[Part; 2]>),
    /// Any number of times up to a limit; the last one counts.
    Repeated(Box<Part>, Option<u32>),
}
