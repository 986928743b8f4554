//! The order in which PostgreSQL gives the groups of ROLLUP and its kin: sorted by their columns, and each total behind
//! the groups that it sums up. Sets of which none holds the other follow each other.

use super::group::Grouping;
use crate::make::ascending;
use plan::expr::{ColId, Expr};
use plan::logical::SortKey;
use types::SqlType;

impl Grouping<'_, '_> {
    /// The sort keys; none where a column has no order. A single set is sorted only if its aggregates need it:
    /// `sorts`.
    pub(super) fn order_of_sets(
        &mut self,
        marks: &mut Vec<(ColId, Vec<i32>)>,
        sorts: bool,
    ) -> Vec<SortKey> {
        if !self.groups.iter().all(|(_, group)| self.binder.has_order(group.ty)) {
            return Vec::new();
        }
        let by_group = |(column, group): &(ColId, Expr)| ascending(*column, group.ty);
        let Some(sets) = self.sets.clone().filter(|sets| sets.len() > 1) else {
            return self.groups.iter().filter(|_| sorts).map(by_group).collect();
        };

        let mut keys = Vec::with_capacity(2 * self.groups.len() + 1);
        let mut by_mark = |grouping: &mut Self, values: Vec<i32>| {
            let mark = grouping.binder.new_column("grouping", SqlType::INT4);
            marks.push((mark, values));
            keys.push(ascending(mark, SqlType::INT4));
        };

        // Sets that hold each other come together.
        by_mark(self, chains(&sets));

        // What a set leaves out comes behind all values, NULL included.
        for place in 0..self.groups.len() {
            by_mark(self, sets.iter().map(|set| i32::from(!set.contains(&place))).collect());
        }
        let groups = self.groups.iter().map(|(column, group)| ascending(*column, group.ty));
        let (first, left_out) = keys.split_at(1);
        let pairs = left_out.iter().cloned().zip(groups).flat_map(|(mark, group)| [mark, group]);
        first.iter().cloned().chain(pairs).collect()
    }
}

/// Numbers sets so that of two with the same number one holds the other.
fn chains(sets: &[Vec<usize>]) -> Vec<i32> {
    let mut by_size: Vec<usize> = (0..sets.len()).collect();
    by_size.sort_by_key(|at| std::cmp::Reverse(sets[*at].len()));

    let mut numbers = vec![0; sets.len()];
    // The smallest set of each chain so far.
    let mut last: Vec<usize> = Vec::new();
    for at in by_size {
        let holds = |other: &usize| sets[at].iter().all(|group| sets[*other].contains(group));
        let chain = last.iter().position(holds).unwrap_or(last.len());
        match last.get_mut(chain) {
            Some(smallest) => *smallest = at,
            None => last.push(at),
        }
        numbers[at] = chain as i32;
    }
    numbers
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sets_that_hold_each_other_are_one_chain() {
        assert_eq!(chains(&[vec![0, 1], vec![0], vec![]]), [0, 0, 0]);
        assert_eq!(chains(&[vec![0, 1], vec![0], vec![1], vec![]]), [0, 0, 1, 0]);
        assert_eq!(chains(&[vec![0], vec![1]]), [0, 1]);
    }
}
