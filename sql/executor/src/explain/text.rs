//! The text format.

use super::node::PlanNode;
use super::{shown_ranges, sort_use};
use plan::ExplainOptions;

/// Renders a plan, one line each.
pub(super) fn render(
    tree: &PlanNode,
    options: ExplainOptions,
    micros: i64,
    requests: &super::Requests,
) -> Vec<String> {
    let mut out = Vec::new();
    node(tree, 0, options, &mut out);
    for (label, value) in &requests.footer {
        out.push(format!(
            "{label}: {}",
            value.as_str().map_or_else(|| value.to_string(), str::to_owned)
        ));
    }

    if let Some(size) = options.memory.map(|bytes| bytes.div_ceil(1024)) {
        out.extend([
            "Planning:".to_owned(),
            format!("  Memory: used={size}kB  allocated={size}kB"),
        ]);
    }
    if let Some(own) = &requests.serialization {
        let time = if options.timing {
            format!("time={} ms  ", millis(own.micros))
        } else {
            String::new()
        };
        out.push(format!(
            "Serialization: {time}output={}kB  format={}",
            own.kilobytes(),
            own.format()
        ));
    }

    if options.analyze && !options.omits_summary {
        if !requests.touched.is_empty() {
            out.push(format!("Ranges Touched: {}", shown_ranges(&requests.touched)));
        }
        if requests.costs.round_trips > 0 {
            out.push(format!("Round Trips: {}", requests.costs.round_trips));
        }
        let base::ReadCounts { local, remote } = requests.costs.reads;
        if local + remote > 0 {
            out.push(format!("Reads: local={local} remote={remote}"));
        }
        if let Some(groups @ 2..) = requests.commit_groups {
            out.push(format!("Commit Groups: {groups}"));
        }
        out.push(format!("Execution Time: {} ms", millis(micros)));
    }
    out
}

fn node(tree: &PlanNode, depth: usize, options: ExplainOptions, out: &mut Vec<String>) {
    let mut depth = depth;
    let mut indent = " ".repeat(depth);

    // A subplan has its label in a line of its own and stands below it.
    if let Some(label) = &tree.label {
        out.push(format!("{indent}{label}"));
        depth += 2;
        indent = " ".repeat(depth);
    }
    let arrow = if depth == 0 { "" } else { "->  " };

    out.push(format!("{indent}{arrow}{}{}{}", tree.name, tree.suffix, numbers(tree, options)));
    let inner = depth + arrow.len() + 2;
    let indent = " ".repeat(inner);
    for (label, text) in &tree.details {
        out.push(format!("{indent}{label}: {text}"));
    }

    if let Some(sort) = tree.stats.and_then(|stats| stats.sort) {
        let (method, place, kilobytes) = sort_use(sort);
        out.push(format!("{indent}Sort Method: {method}  {place}: {kilobytes}kB"));
    }

    // These lines are not in PostgreSQL's output, as only a distributed database has ranges.
    if !tree.ranges.is_empty() {
        out.push(format!("{indent}Ranges: {}", shown_ranges(&tree.ranges)));
    }
    if let Some(stats) = tree.stats.filter(|s| options.analyze && s.rows_read > 0) {
        out.push(format!("{indent}Rows Read: {}", stats.rows_read));
    }
    for input in &tree.inputs {
        node(input, inner, options, out);
    }
}

fn numbers(tree: &PlanNode, options: ExplainOptions) -> String {
    let mut out = String::new();
    if options.costs {
        let (rows, width) = (tree.rows.max(0.0).round(), tree.width);
        out += &format!("  (cost=0.00..{:.2} rows={rows} width={width})", tree.rows * 0.01);
    }

    if options.analyze {
        match tree.stats {
            Some(stats) if stats.loops > 0 => {
                // As in PostgreSQL, numbers are averages over all loops.
                let loops = stats.loops;
                let rows = stats.rows / loops;
                let time = if options.timing {
                    format!("time=0.000..{} ", millis(stats.micros / loops as i64))
                } else {
                    String::new()
                };
                out += &format!(" (actual {time}rows={rows} loops={loops})");
            }
            // An operator that was never asked for rows has no averages.
            Some(_) => out += " (never executed)",
            None => {}
        }
    }
    out
}

fn millis(micros: i64) -> String {
    format!("{}.{:03}", micros / 1000, micros.rem_euclid(1000))
}
