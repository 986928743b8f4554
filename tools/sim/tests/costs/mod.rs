//! Round trips, draws, Raft entries and syncs of typical transactions on split data. Every seed gives the same counts.

use sim::CostScript;
use std::path::Path;

#[test]
fn transactions_cost_what_is_recorded() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../testdata/costs");
    super::on_all_cores(testkit::seeds(1..2), |seed| {
        testkit::run_scripts(&folder, || CostScript::start(seed), CostScript::run);
    });
}
