//! Runs every script in `testdata/txn`.

use std::path::Path;

#[test]
fn scripts() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../testdata/txn");
    crate::support::script::run_all(&folder);
}
