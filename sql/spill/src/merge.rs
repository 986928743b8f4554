//! The merge of sorted runs, by a tournament tree. It holds one block of each.

use base::BoxFuture;
use bytes::Bytes;
use types::SqlResult;

/// Blocks whose records ascend: in a file, in memory, or on another node. No block is empty.
pub trait Run: Send + Sync {
    fn next_block(&mut self) -> BoxFuture<'_, SqlResult<Option<Bytes>>>;
}

/// Reads the records of one block.
pub trait Cursor: Send + Sync {
    /// The bytes by which the current record is ordered.
    fn key(&self) -> &[u8];
    /// Moves to the next record; false behind the last one.
    fn advance(&mut self) -> SqlResult<bool>;
}

/// How records lie in blocks.
pub trait Format: Clone + Send + Sync {
    type Cursor: Cursor;
    /// A block in the making.
    type Builder: Default + Send;

    /// A cursor on the first record.
    fn open(&self, block: Bytes) -> SqlResult<Self::Cursor>;
    /// Adds the current record of a cursor. False if the block is full then.
    fn append(builder: &mut Self::Builder, cursor: &Self::Cursor) -> bool;
    fn finish(&self, builder: Self::Builder) -> SqlResult<Vec<u8>>;
}

/// The records of several runs in one order. Those with equal keys come in the order of their runs.
pub struct Merge<F: Format> {
    format: F,
    runs: Vec<Box<dyn Run>>,
    /// `None` for a run that has ended.
    cursors: Vec<Option<F::Cursor>>,
    /// Node `n` names the run that wins among nodes `2n` and `2n + 1`. The second half are the runs themselves.
    winners: Vec<usize>,
}

impl<F: Format> Merge<F> {
    pub async fn new(format: F, runs: Vec<Box<dyn Run>>) -> SqlResult<Merge<F>> {
        let count = runs.len();
        let (cursors, winners) =
            ((0..count).map(|_| None).collect(), (0..count).chain(0..count).collect());
        let mut merge = Merge { format, runs, cursors, winners };

        for run in 0..count {
            merge.load(run).await?;
        }
        (1..count).rev().for_each(|node| merge.play(node));
        Ok(merge)
    }

    /// The next record, without taking it.
    pub fn peek(&self) -> Option<&F::Cursor> {
        self.cursors[*self.winners.get(1)?].as_ref()
    }

    /// Hands out records until `take` has answered false for one. True if some are left.
    pub async fn feed(&mut self, mut take: impl FnMut(&F::Cursor) -> bool) -> SqlResult<bool> {
        let mut wants_more = true;
        self.take_while(|cursor| {
            let takes = wants_more;
            wants_more = takes && take(cursor);
            takes
        })
        .await
    }

    /// The same, but the record for which `take` answers false stays.
    pub async fn take_while(
        &mut self,
        mut take: impl FnMut(&F::Cursor) -> bool,
    ) -> SqlResult<bool> {
        while let Some(&run) = self.winners.get(1)
            && let Some(cursor) = &mut self.cursors[run]
            && take(cursor)
        {
            if !cursor.advance()? {
                self.load(run).await?;
            }

            let mut node = self.runs.len() + run;
            while node > 1 {
                node /= 2;
                self.play(node);
            }
        }
        Ok(self.peek().is_some())
    }

    /// The next records as a block.
    pub async fn next_block(&mut self) -> SqlResult<Option<Vec<u8>>> {
        if self.peek().is_none() {
            return Ok(None);
        }
        let mut builder = F::Builder::default();
        self.feed(|cursor| F::append(&mut builder, cursor)).await?;
        self.format.finish(builder).map(Some)
    }

    async fn load(&mut self, run: usize) -> SqlResult<()> {
        self.cursors[run] = None;
        if let Some(block) = self.runs[run].next_block().await? {
            self.cursors[run] = Some(self.format.open(block)?);
        }
        Ok(())
    }

    fn play(&mut self, node: usize) {
        let (a, b) = (self.winners[2 * node], self.winners[2 * node + 1]);
        let a_wins = match (&self.cursors[a], &self.cursors[b]) {
            (Some(left), Some(right)) => left.key().cmp(right.key()).then(a.cmp(&b)).is_lt(),
            (left, _) => left.is_some(),
        };
        self.winners[node] = if a_wins { a } else { b };
    }
}
