//! Golden scripts of evaluation: `testdata/shard/eval`, one scenario a file.

use crate::common::commands::Session;
use crate::common::world::World;
use shard::StoreConfig;
use std::path::Path;

#[test]
fn scripts() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../testdata/shard/eval");
    let start = || {
        Session::new(World::new(StoreConfig { intents_counted_max: 4, ..StoreConfig::default() }))
    };
    testkit::run_scripts(&directory, start, |session: &mut Session, words| session.run(words));
}
