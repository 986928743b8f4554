//! The rows of each group, without an allocation a group.

/// Stands for no row.
const NONE: u32 = u32::MAX;

/// Numbers rows in the order in which they come, and knows those of each group.
#[derive(Default)]
pub struct Chains {
    /// The first and the last row of each group.
    ends: Vec<(u32, u32)>,
    /// The row behind each row in its group.
    next: Vec<u32>,
}

impl Chains {
    /// Adds the next row to a group.
    #[inline]
    pub fn push(&mut self, group: usize) {
        let row = self.next.len() as u32;
        self.next.push(NONE);
        if group >= self.ends.len() {
            self.ends.resize(group + 1, (NONE, NONE));
        }

        let (first, last) = &mut self.ends[group];
        match *first {
            NONE => *first = row,
            _ => self.next[*last as usize] = row,
        }
        *last = row;
    }

    /// One more than the highest group with a row.
    pub fn groups(&self) -> usize {
        self.ends.len()
    }

    /// The rows of a group, in the order in which they came.
    pub fn rows(&self, group: usize) -> impl Iterator<Item = usize> {
        let known = |row: u32| (row != NONE).then_some(row as usize);
        let first = self.ends.get(group).and_then(|(first, _)| known(*first));
        std::iter::successors(first, move |row| known(self.next[*row]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_group_has_its_rows_in_order() {
        let mut chains = Chains::default();
        [2, 0, 2, 2, 0].into_iter().for_each(|group| chains.push(group));

        let rows: Vec<Vec<usize>> = (0..4).map(|group| chains.rows(group).collect()).collect();
        assert_eq!(rows, [vec![1, 4], vec![], vec![0, 2, 3], vec![]]);
    }
}
