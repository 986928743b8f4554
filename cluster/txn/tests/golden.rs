//! Runs every script in `testdata/txn`.

mod support;

use std::path::Path;

#[test]
fn scripts() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../testdata/txn");
    support::script::run_all(&folder);
}
