//! A plan as a JSON document, from which XML and YAML are printed too.

use super::node::PlanNode;
use super::{shown_ranges, sort_use};
use crate::NodeStats;
use plan::ExplainOptions;
use serde_json::{Map, Value, json};

pub(super) fn document(
    tree: &PlanNode,
    options: ExplainOptions,
    micros: i64,
    requests: &super::Requests,
) -> Value {
    let mut top = Map::new();
    top.insert("Plan".to_owned(), node(tree, options));
    top.extend(requests.footer.iter().map(|(label, value)| ((*label).to_owned(), value.clone())));
    if let Some(size) = options.memory.map(|bytes| bytes.div_ceil(1024)) {
        top.insert("Planning".to_owned(), json!({"Memory Used": size, "Memory Allocated": size}));
    }
    if let Some(own) = &requests.serialization {
        let mut shown = json!({"Output Volume": own.kilobytes(), "Format": own.format()});
        if options.timing {
            shown["Time"] = json!(own.micros as f64 / 1000.0);
        }
        top.insert("Serialization".to_owned(), shown);
    }

    if options.analyze && !options.omits_summary {
        top.insert("Ranges Touched".to_owned(), json!(shown_ranges(&requests.touched)));
        top.insert("Round Trips".to_owned(), json!(requests.costs.round_trips));
        top.insert("Local Reads".to_owned(), json!(requests.costs.reads.local));
        top.insert("Remote Reads".to_owned(), json!(requests.costs.reads.remote));
        top.insert("Commit Groups".to_owned(), json!(requests.commit_groups));
        top.insert("Execution Time".to_owned(), json!(micros as f64 / 1000.0));
    }
    Value::Array(vec![Value::Object(top)])
}

pub(super) fn node(tree: &PlanNode, options: ExplainOptions) -> Value {
    let mut out = Map::new();
    out.insert("Node Type".to_owned(), json!(tree.name));
    if let Some(label) = &tree.label {
        out.insert("Subplan Name".to_owned(), json!(label));
    }
    for (key, value) in &tree.properties {
        out.insert((*key).to_owned(), json!(value));
    }

    // There is no model of costs: the total follows the number of rows.
    if options.costs {
        out.insert("Startup Cost".to_owned(), json!(0.0));
        out.insert("Total Cost".to_owned(), json!((tree.rows * 0.01 * 100.0).round() / 100.0));
        out.insert("Plan Rows".to_owned(), json!(tree.rows.round() as i64));
        out.insert("Plan Width".to_owned(), json!(tree.width));
    }

    if let Some(stats) = tree.stats.filter(|_| options.analyze) {
        add_actual(&mut out, stats, options.timing);
    }
    for (label, text) in &tree.details {
        out.insert((*label).to_owned(), json!(text));
    }

    if let Some(sort) = tree.stats.and_then(|stats| stats.sort) {
        let (method, place, kilobytes) = sort_use(sort);
        out.insert("Sort Method".to_owned(), json!(method));
        out.insert("Sort Space Used".to_owned(), json!(kilobytes));
        out.insert("Sort Space Type".to_owned(), json!(place));
    }

    // Not in PostgreSQL: the ranges that hold the keys, with their nodes.
    if !tree.ranges.is_empty() {
        out.insert("Ranges".to_owned(), json!(shown_ranges(&tree.ranges)));
    }
    if !tree.inputs.is_empty() {
        let inputs = tree.inputs.iter().map(|i| node(i, options)).collect();
        out.insert("Plans".to_owned(), Value::Array(inputs));
    }
    Value::Object(out)
}

fn add_actual(out: &mut Map<String, Value>, stats: NodeStats, timing: bool) {
    // As in PostgreSQL, numbers are averages over all loops.
    let loops = stats.loops.max(1);
    out.insert("Actual Rows".to_owned(), json!(stats.rows / loops));
    out.insert("Actual Loops".to_owned(), json!(stats.loops));
    if timing {
        let millis = stats.micros as f64 / 1000.0 / loops as f64;
        out.insert("Actual Total Time".to_owned(), json!(millis));
    }
}
