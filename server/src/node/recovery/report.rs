//! What a recovery may lose, as text and as JSON.

use base::NodeId;
use node::recovery::{Fate, Loss, Report};
use serde_json::{Value, json};

const TRANSACTIONS: &str = "\
A transaction that has written to these ranges may be there in part, also in other tables, and an index may differ from its table.";

pub(super) fn text(report: &Report) -> String {
    let count = |fate: Fate| report.ranges.iter().filter(|(_, own)| *own == fate).count();
    let [complete, behind, gone] = [Fate::Complete, Fate::Behind, Fate::Gone].map(count);
    let mut lines = vec![
        format!("surviving nodes: {}", list(&report.survivor_ids())),
        format!("lost nodes: {}", list(&report.lost)),
        format!("ranges: {complete} complete, {behind} from a minority, {gone} without a replica"),
    ];

    let meta = match report.meta {
        Fate::Complete => "complete",
        Fate::Behind => "from a minority; the last changes of cluster settings may be lost",
        Fate::Gone => "without a replica; set the cluster settings again",
    };
    lines.push(format!("meta: {meta}"));
    for (fate, title) in
        [(Fate::Gone, "All rows are lost in:"), (Fate::Behind, "The last commits may be lost in:")]
    {
        let mut losses = report.losses.iter().filter(|loss| loss.fate == fate).peekable();
        lines.extend(losses.peek().map(|_| title.to_owned()));
        lines.extend(losses.map(line));
    }

    lines.extend((behind + gone > 0).then(|| TRANSACTIONS.to_owned()));
    lines
        .extend(report.skips_counters.then(|| "Sequences skip up to a million values.".to_owned()));
    lines.join("\n")
}

fn line(loss: &Loss) -> String {
    let keys = match (&loss.from, &loss.to) {
        (None, None) => String::new(),
        (Some(from), None) => format!(", from {from} on"),
        (None, Some(to)) => format!(", below {to}"),
        (Some(from), Some(to)) => format!(", from {from} to below {to}"),
    };
    format!("  {}{keys} (range {})", loss.object, loss.range.0).replace(char::is_control, " ")
}

pub(super) fn list(nodes: &[NodeId]) -> String {
    let ids: Vec<String> = nodes.iter().map(|node| node.0.to_string()).collect();
    if ids.is_empty() { "none".to_owned() } else { ids.join(", ") }
}

pub(super) fn json(report: &Report) -> Value {
    let ids = |nodes: &[NodeId]| nodes.iter().map(|node| node.0).collect::<Vec<_>>();
    let name = |fate: Fate| match fate {
        Fate::Complete => "complete",
        Fate::Behind => "minority",
        Fate::Gone => "lost",
    };
    let loss = |own: &Loss| json!({ "range": own.range.0, "state": name(own.fate), "object": own.object, "from": own.from, "to": own.to });

    json!({
        "survivors": ids(&report.survivor_ids()),
        "lost": ids(&report.lost),
        "meta": name(report.meta),
        "losses": report.losses.iter().map(loss).collect::<Vec<_>>(),
    })
}
