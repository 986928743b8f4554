//! How much of the budget the store's caches may take.

use super::pool::Limits;
use super::system;
use crate::settings::Settings;
use node::Reporter;
use serde::Deserialize;
use std::time::Duration;
use storage::Engine;

/// The budget divided by these is the default. Together they are a quarter, as `shared_buffers` is by custom.
const BLOCK_SHARE: usize = 12;
const SCAN_SHARE: usize = 6;

/// The same for the row cache.
const ROW_SHARE: usize = 16;

/// The same for cached tables, which take nothing until a table is chosen.
const TABLE_SHARE: usize = 16;

const BALANCE_EVERY: Duration = Duration::from_secs(2);

/// The setting of a cache's size.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(try_from = "String")]
pub(crate) enum CacheSize {
    /// A share of the budget.
    Auto,
    Bytes(usize),
}

impl TryFrom<String> for CacheSize {
    type Error = String;

    fn try_from(text: String) -> Result<CacheSize, String> {
        match text.parse() {
            Ok(bytes) => Ok(CacheSize::Bytes(bytes)),
            Err(_) if text == "auto" => Ok(CacheSize::Auto),
            Err(_) => Err(format!("\"{text}\" is neither \"auto\" nor a number of bytes")),
        }
    }
}

impl CacheSize {
    fn or(self, share: usize) -> usize {
        match self {
            CacheSize::Auto => share,
            CacheSize::Bytes(bytes) => bytes,
        }
    }
}

/// The bytes of each cache.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Caches {
    pub block_bytes: usize,
    /// What the block cache may borrow of the next two.
    pub lent_bytes: usize,
    pub scan_bytes: usize,
    pub row_bytes: usize,
    pub table_bytes: usize,
}

impl Caches {
    /// The budget of the whole process.
    pub(crate) fn budget(settings: &Settings) -> usize {
        Limits::new(settings.memory_bytes, system::memory_limit()).budget
    }

    pub(crate) fn of(settings: &Settings) -> Caches {
        let budget = Caches::budget(settings);

        // A size that is set is neither raised nor lent.
        let lent = |size: CacheSize, share: usize| match (settings.cache_bytes, size) {
            (CacheSize::Auto, CacheSize::Auto) => budget / share,
            _ => 0,
        };
        Caches {
            block_bytes: settings.cache_bytes.or(budget / BLOCK_SHARE),
            lent_bytes: lent(settings.scan_cache_bytes, SCAN_SHARE)
                + lent(settings.row_cache_bytes, ROW_SHARE),
            scan_bytes: settings.scan_cache_bytes.or(budget / SCAN_SHARE),
            row_bytes: settings.row_cache_bytes.or(budget / ROW_SHARE),
            table_bytes: settings.table_cache_bytes.or(budget / TABLE_SHARE),
        }
    }
}

/// The loop that lends the block cache what the other caches leave unused.
pub(crate) async fn balance_caches(disk: Engine, reporter: Reporter) {
    loop {
        let own = disk.clone();
        reporter.report(tokio::task::spawn_blocking(move || own.balance_caches()).await);
        tokio::time::sleep(BALANCE_EVERY).await;
    }
}
