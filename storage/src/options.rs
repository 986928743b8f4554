//! Settings of the engine, and the options of single writes.

/// Settings of the RocksDB engine. The defaults keep an idle process small. Raise `cache_bytes` on
/// a server with free memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EngineOptions {
    /// Size of the block cache, which all keyspaces share. It also holds the indexes and filters of files.
    pub cache_bytes: usize,
    /// The block cache may grow by so much, less what the row cache and the scan cache hold.
    pub lent_cache_bytes: usize,
    /// Most bytes that copies of scanned entries may take, as rows and as columns. 0: scans always ask RocksDB.
    pub scan_cache_bytes: usize,
    /// Bytes of entries in one such copy.
    pub scan_page_bytes: usize,
    /// Most bytes of the row cache. 0: there is none.
    pub row_cache_bytes: usize,
    /// Most bytes that all unflushed writes may take.
    pub write_buffer_bytes: usize,
    /// Number of threads for flushes and compactions.
    pub background_jobs: u32,
    /// Number of table files kept open. -1 is no limit.
    pub open_files_max: i32,
    /// If less than this is free beyond what compactions need, writes of users are refused. It is
    /// reserved for the log and for clean-up, which stops at half of it.
    pub reserve_bytes: u64,
    /// The opening may give up table files that are missing or cut, if other nodes have their entries. That is final.
    pub may_lose_files: bool,
    /// Size at which the store's own log goes on in another file.
    pub log_segment_bytes: u64,
}

impl Default for EngineOptions {
    fn default() -> Self {
        Self {
            cache_bytes: 256 << 20,
            lent_cache_bytes: 0,
            scan_cache_bytes: 256 << 20,
            scan_page_bytes: 64 << 10,
            row_cache_bytes: 64 << 20,
            write_buffer_bytes: 96 << 20,
            background_jobs: 2,
            open_files_max: 512,
            reserve_bytes: 64 << 20,
            may_lose_files: false,
            log_segment_bytes: 16 << 20,
        }
    }
}

/// The crashes that a write must survive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// The end of the process. A crash of the machine may lose the write, together with all later
    /// ones.
    Buffered,
    /// A crash of the machine too. All earlier writes are then durable as well.
    Synced,
}

/// The purpose for which space on the disk is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Room {
    /// Work that lets the store grow.
    Growth,
    /// Entries that a leader has accepted. They may use half of the reserve, but not what compactions need.
    Log,
    /// Work that completes something or frees space. It may use half of the reserve.
    CleanUp,
}

/// The used and the free space of a disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DiskUsage {
    /// Bytes that the store takes.
    pub used_bytes: u64,
    /// Bytes that are free on its disk.
    pub free_bytes: u64,
}
