//! What the tests of all crates share: golden scripts, kept bytes and seeds.
//!
//! These environment variables serve every test:
//!
//! ```sh
//! UPDATE=1 cargo test -p sharddb-txn          # accept what the golden tests gave this time
//! FILES=views,types cargo test …              # only the golden scripts with these names
//! SEED=17 cargo test -p sharddb-sim           # replay one seed of a random test
//! SEEDS=500 cargo test -p sharddb-sim         # run more seeds than usual; with SEED, from that one on
//! ```
//!
//! The simulator also knows `TRACE=1`, which prints what happens in a run.

mod kept_bytes;
mod scripts;
mod seeds;

pub use kept_bytes::{Reader, check_kept_bytes};
pub use scripts::{run_script_files, run_scripts};
pub use seeds::seeds;

use std::path::PathBuf;

/// True if the caller of the tests accepts new results (`UPDATE=1`): they are written, not compared.
pub fn is_update() -> bool {
    std::env::var_os("UPDATE").is_some_and(|value| value != "0")
}

/// True if the golden script with this name, without its ending, is to run: all do unless `FILES`
/// names some.
pub fn is_chosen(script: &str) -> bool {
    match std::env::var("FILES") {
        Ok(names) => names.split(',').any(|name| name == script),
        Err(_) => true,
    }
}

/// A file of the repository, or of the copy that a long run names in `TEST_ROOT`.
pub fn repository_file(name: &str) -> PathBuf {
    let checkout = || concat!(env!("CARGO_MANIFEST_DIR"), "/../..").into();
    std::env::var_os("TEST_ROOT").map_or_else(checkout, PathBuf::from).join(name)
}

/// The offset and stride of the cases that a long test runs: `PART=2/6` means every sixth from the third on.
pub fn part() -> (usize, usize) {
    let text = std::env::var("PART").unwrap_or_else(|_| "0/1".into());
    let parse = |(offset, stride): (&str, &str)| offset.parse().ok().zip(stride.parse().ok());
    text.split_once('/').and_then(parse).expect("PART is like 2/6")
}
