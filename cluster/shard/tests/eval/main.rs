//! Evaluation, over a stand-in for replication: scripts, random histories, models.

mod blocking_reads;
mod common;
mod histories;
mod latches_model;
mod scripts;
mod ts_cache_model;
