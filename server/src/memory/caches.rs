//! How much of the budget the store's caches may take.

use super::pool::Limits;
use super::system;
use crate::settings::Settings;
use serde::Deserialize;

/// The budget divided by these is the default. Together they are a quarter, as `shared_buffers` is by custom.
const BLOCK_SHARE: usize = 12;
const SCAN_SHARE: usize = 6;

/// The same for the row cache.
const ROW_SHARE: usize = 16;

/// The same for cached tables, which take nothing until a table is chosen.
const TABLE_SHARE: usize = 16;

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
        Caches {
            block_bytes: settings.cache_bytes.or(budget / BLOCK_SHARE),
            scan_bytes: settings.scan_cache_bytes.or(budget / SCAN_SHARE),
            row_bytes: settings.row_cache_bytes.or(budget / ROW_SHARE),
            table_bytes: settings.table_cache_bytes.or(budget / TABLE_SHARE),
        }
    }
}
