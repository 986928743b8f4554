//! Finds the small table files that loads and snapshots have left. In the last level, no compaction would merge them.

use rocksdb::LiveFile;

/// Fewer small files cost less than rewriting them.
const SMALL_FILES_MIN: usize = 128;

/// A small file has less than this part of the usual size.
const SMALL_SHARE: u64 = 4;

const RUN_FILES_MIN: usize = 4;

/// One merge writes at most so many files of the usual size.
const MERGED_FILES_MAX: u64 = 4;

/// Small files that are neighbours in one level. Both bounds are included.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Run {
    pub(super) lower: Vec<u8>,
    pub(super) upper: Vec<u8>,
    pub(super) bytes: u64,
    files: usize,
}

/// The runs that are worth a merge, the longest first.
pub(super) fn runs(mut files: Vec<LiveFile>, usual_bytes: u64) -> Vec<Run> {
    let is_small = |file: &LiveFile| (file.size as u64) < usual_bytes / SMALL_SHARE;
    files.retain(|file| file.level > 0);
    if files.iter().filter(|file| is_small(file)).count() < SMALL_FILES_MIN {
        return Vec::new();
    }

    files.sort_by(|a, b| (a.level, &a.start_key).cmp(&(b.level, &b.start_key)));
    let mut runs: Vec<Run> = files
        .chunk_by(|a, b| a.level == b.level && is_small(a) && is_small(b))
        .filter(|neighbours| neighbours.len() >= RUN_FILES_MIN)
        .filter_map(|neighbours| Run::of(neighbours, MERGED_FILES_MAX * usual_bytes))
        .collect();
    runs.sort_by_key(|run| std::cmp::Reverse(run.files));
    runs
}

impl Run {
    fn of(neighbours: &[LiveFile], bytes_max: u64) -> Option<Run> {
        let (mut files, mut bytes) = (0, 0);
        while files < neighbours.len() && bytes < bytes_max {
            bytes += neighbours[files].size as u64;
            files += 1;
        }
        let (first, last) = (neighbours.first()?, neighbours[..files].last()?);
        Some(Run { lower: first.start_key.clone()?, upper: last.end_key.clone()?, bytes, files })
    }
}
