//! The states of an aggregate over many groups, side by side.

use crate::AggState;
use crate::vector::Vector;
use std::sync::Arc;
use types::SqlResult;

/// How the states of an aggregate begin.
#[derive(Clone, Copy)]
pub struct Begin {
    /// An empty state.
    pub one: fn() -> Box<dyn AggState>,
    /// Room for the states of many groups.
    pub many: fn() -> Box<dyn AggStates>,
}

/// How states of a type begin.
pub fn start<S: AggState + Default + 'static>() -> Begin {
    Begin { one: || Box::new(S::default()), many: || Box::new(Many::<S>(Vec::new())) }
}

/// The states of an aggregate, one a group.
pub trait AggStates: Send {
    /// Adds empty states until there are so many.
    fn grow(&mut self, groups: usize);
    /// The state of a group.
    fn get(&mut self, group: usize) -> &mut dyn AggState;
    /// Frees the state of a group that has ended.
    fn clear(&mut self, group: usize);
    /// Takes the rows of the argument columns, each into the state of its group, as
    /// [`AggState::update_all`] does. Answers how many it has taken: it ends at a row for which the
    /// state knows no fast way. `bytes` follows the sum of [`AggState::memory`].
    fn update_each(
        &mut self,
        groups: &[usize],
        args: &[Arc<Vector>],
        bytes: &mut usize,
    ) -> SqlResult<usize>;
}

/// States of one type.
pub(crate) struct Many<S>(pub(crate) Vec<S>);

impl<S: AggState + Default> AggStates for Many<S> {
    fn grow(&mut self, groups: usize) {
        if self.0.len() < groups {
            self.0.resize_with(groups, S::default);
        }
    }

    fn get(&mut self, group: usize) -> &mut dyn AggState {
        &mut self.0[group]
    }

    fn clear(&mut self, group: usize) {
        self.0[group] = S::default();
    }

    fn update_each(
        &mut self,
        groups: &[usize],
        args: &[Arc<Vector>],
        bytes: &mut usize,
    ) -> SqlResult<usize> {
        for (row, group) in groups.iter().enumerate() {
            let state = &mut self.0[*group];
            let before = state.memory();
            if !state.update_all(args, row..row + 1)? {
                return Ok(row);
            }
            *bytes = (*bytes + state.memory()).saturating_sub(before);
        }
        Ok(groups.len())
    }
}
