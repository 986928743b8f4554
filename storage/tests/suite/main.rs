//! Both engines, and the files of the one on disk.

mod dead_spans;
mod engines_agree;
mod file_faults;
mod file_times;
mod golden;
mod mvcc_model;
mod opening;
mod own_log;
mod rocksdb_log;
mod scan_pages;
mod table_files;
