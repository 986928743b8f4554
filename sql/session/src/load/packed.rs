//! Sorted entries on their way into storage that no other transaction reaches, as blocks that replicas ingest as files
//! (`docs/design/jobs.md#file-ingestion`).

use base::api::WriteCondition;
use base::api::load::{PackedRows, RowPacker};
use base::layout::INDEX_PREFIX_LEN;
use base::{Key, KvError, KvResult, Timestamp};
use spill::{Cursor, SortedRecords};
use std::collections::VecDeque;
use txn::{Spawned, TxnClient};
use types::SqlResult;

/// Blocks that may be under way.
const BLOCKS_MAX: usize = 3;

/// A block has this fraction of all before it, and at least as much of a command. So the files of a small load are
/// written side by side, and a large load makes few.
const BLOCK_FRACTION: usize = 4;

/// Takes the value of a record apart: whether the key may be there only once, and what is stored under it.
pub type RecordReader = fn(&[u8]) -> (bool, &[u8]);

/// Cuts sorted entries into blocks, and commits each by itself.
pub struct PackedLoad {
    client: TxnClient,
    under_way: VecDeque<Spawned<()>>,
    /// Before they were packed.
    sent_bytes: usize,
}

/// Entries that are committed together.
pub struct Block {
    rows: PackedRows,
    condition: WriteCondition,
    /// A unique key that has come twice.
    duplicate: Option<Key>,
}

impl PackedLoad {
    pub fn new(client: &TxnClient) -> PackedLoad {
        PackedLoad { client: client.clone(), under_way: VecDeque::new(), sent_bytes: 0 }
    }

    /// The size that the next block should have.
    pub fn block_bytes(&self) -> usize {
        let most = self.client.config().command_bytes_max;
        (self.sent_bytes / BLOCK_FRACTION).clamp(most / BLOCK_FRACTION, most)
    }

    /// Packs the next entries of one index, up to about so many bytes. Equal keys never part.
    pub async fn pack(
        &mut self,
        sorted: &mut SortedRecords,
        read: RecordReader,
        bytes: usize,
    ) -> SqlResult<Option<Block>> {
        let most = bytes.min(self.client.config().command_bytes_max);
        let (mut packer, mut has_unique, mut duplicate) = (RowPacker::default(), false, None);
        let packed = sorted.take_while(|record| {
            let (key, (is_unique, value)) = (record.key(), read(record.value()));
            let last = packer.last_key();
            if key == last {
                duplicate = is_unique.then(|| Key::copy_from(key));
                return !is_unique;
            }

            let fits = last.is_empty()
                || packer.plain_bytes() + key.len() + value.len() <= most
                    && key.get(..INDEX_PREFIX_LEN) == last.get(..INDEX_PREFIX_LEN);
            if fits {
                has_unique |= is_unique;
                packer.push(key, value);
            }
            fits
        });
        packed.await?;

        // An earlier block may have such a key, if the entries were sorted in portions.
        let condition = match has_unique {
            true => WriteCondition::Absent,
            false => WriteCondition::NotNewerThan(Timestamp::MAX),
        };
        self.sent_bytes += packer.plain_bytes();
        Ok(packer.take().map(|rows| Block { rows, condition, duplicate }))
    }

    /// Begins to commit a block. An error may come from an earlier one.
    pub async fn send(&mut self, block: Block) -> KvResult<()> {
        if let Some(key) = block.duplicate {
            self.finish().await?;
            return Err(KvError::KeyExists { key });
        }
        self.under_way.push_back(self.client.load_packed(block.rows, block.condition));

        // The caller must not get far ahead of the commits.
        self.await_all_but(BLOCKS_MAX).await
    }

    /// Waits until all blocks are committed.
    pub async fn finish(&mut self) -> KvResult<()> {
        self.await_all_but(0).await
    }

    async fn await_all_but(&mut self, blocks: usize) -> KvResult<()> {
        while self.under_way.len() > blocks
            && let Some(oldest) = self.under_way.pop_front()
        {
            oldest.answer().await?;
        }
        Ok(())
    }
}
