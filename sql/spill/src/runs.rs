//! Sorted runs in a temporary file.

use crate::{BlockFile, Extent, Format, Merge, ResourceLimits, Run};
use base::BoxFuture;
use bytes::Bytes;
use std::sync::Arc;
use types::SqlResult;

/// Most runs that are merged at a time: a block of each is in memory.
const FAN_IN: usize = 128;

/// Runs that wait for their merge.
pub struct Runs {
    file: BlockFile,
    ended: Vec<Vec<Extent>>,
    current: Vec<Extent>,
}

impl Runs {
    pub async fn create(limits: &ResourceLimits) -> SqlResult<Runs> {
        Ok(Runs { file: BlockFile::create(limits).await?, ended: Vec::new(), current: Vec::new() })
    }

    /// Bytes on disk.
    pub fn bytes(&self) -> u64 {
        self.file.bytes()
    }

    /// Adds a block to the current run.
    pub async fn append(&mut self, block: Vec<u8>) -> SqlResult<()> {
        let extent = self.file.append(block).await?;
        self.current.push(extent);
        Ok(())
    }

    pub fn end_run(&mut self) {
        self.ended.push(std::mem::take(&mut self.current));
    }

    /// The inputs of the final merge. Where there are too many, earlier passes make longer runs of them.
    pub async fn finish<F: Format>(mut self, format: &F) -> SqlResult<Vec<Box<dyn Run>>> {
        while self.ended.len() > FAN_IN {
            let longer = Runs::create(self.file.limits()).await?;
            let mut rest = std::mem::replace(&mut self, longer).into_readers();

            while !rest.is_empty() {
                let some = rest.drain(..rest.len().min(FAN_IN)).collect();
                let mut merge = Merge::new(format.clone(), some).await?;
                while let Some(block) = merge.next_block().await? {
                    self.append(block).await?;
                }
                self.end_run();
            }
        }
        Ok(self.into_readers())
    }

    fn into_readers(self) -> Vec<Box<dyn Run>> {
        let file = Arc::new(self.file);
        let reader = |run: Vec<Extent>| {
            Box::new(FileRun { file: file.clone(), rest: run.into_iter() }) as Box<dyn Run>
        };
        self.ended.into_iter().map(reader).collect()
    }
}

struct FileRun {
    file: Arc<BlockFile>,
    rest: std::vec::IntoIter<Extent>,
}

impl Run for FileRun {
    fn next_block(&mut self) -> BoxFuture<'_, SqlResult<Option<Bytes>>> {
        Box::pin(async move {
            let Some(extent) = self.rest.next() else { return Ok(None) };
            self.file.read(extent).await.map(Some)
        })
    }
}
