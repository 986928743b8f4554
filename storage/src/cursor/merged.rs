//! One iterator over the engine and the intent buffer, for bounds that include intents and other entries.

use super::Opened;
use crate::StorageResult;

/// A key that both have is shown once: that happens only while the intents move, and then the values are equal.
pub(super) struct Merged {
    /// Each with whether it stands on an entry.
    sides: [(Opened, bool); 2],
    /// Both stand at or behind the present key. Otherwise they stand at or before it.
    is_forward: bool,
    /// The side that has the present entry.
    current: usize,
}

impl Merged {
    pub(super) fn new(sides: [Opened; 2]) -> Merged {
        Merged { sides: sides.map(|side| (side, false)), is_forward: true, current: 0 }
    }

    pub(super) fn seek(&mut self, key: &[u8]) -> StorageResult<bool> {
        self.move_both(true, |side, _| any!(side, seek(key)))
    }

    pub(super) fn seek_for_prev(&mut self, key: &[u8]) -> StorageResult<bool> {
        self.move_both(false, |side, _| any!(side, seek_for_prev(key)))
    }

    pub(super) fn seek_before(&mut self, key: &[u8]) -> StorageResult<bool> {
        self.move_both(false, |side, _| any!(side, seek_before(key)))
    }

    pub(super) fn seek_to_last(&mut self) -> StorageResult<bool> {
        self.move_both(false, |side, _| any!(side, seek_to_last()))
    }

    pub(super) fn next(&mut self) -> StorageResult<bool> {
        let key = self.key().to_vec();
        if !self.is_forward {
            return self.seek(&[&key[..], &[0]].concat());
        }
        self.move_both(true, |side, is_valid| match is_valid && any!(side, key()) == key {
            true => any!(side, next()),
            false => Ok(is_valid),
        })
    }

    pub(super) fn prev(&mut self) -> StorageResult<bool> {
        let key = self.key().to_vec();
        if self.is_forward {
            return self.seek_before(&key);
        }
        self.move_both(false, |side, is_valid| match is_valid && any!(side, key()) == key {
            true => any!(side, prev()),
            false => Ok(is_valid),
        })
    }

    pub(super) fn key(&self) -> &[u8] {
        any!(&self.sides[self.current].0, key())
    }

    pub(super) fn value(&self) -> &[u8] {
        any!(&self.sides[self.current].0, value())
    }

    fn move_both(
        &mut self,
        is_forward: bool,
        step: impl Fn(&mut Opened, bool) -> StorageResult<bool>,
    ) -> StorageResult<bool> {
        self.is_forward = is_forward;
        for (side, is_valid) in &mut self.sides {
            *is_valid = step(side, *is_valid)?;
        }

        let valid = self.sides.iter().enumerate().filter(|(_, (_, is_valid))| *is_valid);
        let keys = valid.map(|(at, (side, _))| (any!(side, key()), at));
        let nearest = if is_forward { keys.min() } else { keys.max() }.map(|(_, at)| at);
        self.current = nearest.unwrap_or(0);
        Ok(nearest.is_some())
    }
}
