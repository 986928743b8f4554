//! How much of PostgreSQL's library runs here: `docs/compatibility.md` says it in numbers.

use functions::postgres::procs;
use functions::{Body, all_aggregates, all_functions, all_operators};
use std::path::Path;

/// How far the documentation may lag behind.
const SLACK: usize = 150;

/// `functions 1,500 of 2,700` in the documentation.
fn said(text: &str, what: &str) -> (usize, usize) {
    let line = text.lines().find_map(|line| line.split_once(&format!("| {what} | "))).expect(what);
    let numbers: Vec<usize> =
        line.1.split('|').filter_map(|cell| cell.trim().replace(',', "").parse().ok()).collect();
    (numbers[0], numbers[1])
}

#[test]
fn the_documentation_counts_what_runs() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/compatibility.md");
    let text = std::fs::read_to_string(path).expect("the documentation");

    // Only what PostgreSQL 15 has counts.
    let functions: Vec<_> = all_functions()
        .filter(|function| function.proc.is_some() && !function.is_newer())
        .collect();
    let running = functions.iter().filter(|f| !matches!(f.body, Body::Missing)).count();
    let operators: Vec<_> = all_operators().filter(|operator| operator.oid != 0).collect();
    let operating = operators.iter().filter(|operator| operator.eval.is_some()).count();
    let aggregates: Vec<_> =
        all_aggregates().filter(|found| found.proc.is_some() && !found.is_newer()).collect();
    let aggregating = aggregates.iter().filter(|found| found.state.is_some()).count();

    let found = [
        ("functions", running, functions.len()),
        ("operators", operating, operators.len()),
        ("aggregates", aggregating, aggregates.len()),
    ];
    for (what, running, all) in found {
        let (said, said_all) = said(&text, what);
        assert_eq!(said_all, all, "all {what}");
        assert!((said..said + SLACK).contains(&running), "{running} {what} run, not {said}");
    }
}

/// Code that is declared differs from PostgreSQL's row only where there is a reason.
#[test]
fn declarations_agree_with_postgresql() {
    let mut wrong = Vec::new();
    for function in all_functions() {
        let Some(proc) = function.proc else { continue };
        if function.returns != proc.returns || function.variadic != (proc.variadic != 0) {
            wrong.push(format!("{}{:?}", function.name, function.args));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(procs().len() > 3000);
}

/// Otherwise it would be chance which code runs.
#[test]
fn each_function_is_declared_once() {
    let mut seen = std::collections::BTreeSet::new();
    let procs = all_functions()
        .filter_map(|function| Some((function.proc?.oid, function.name, function.is_newer())));
    let twice: Vec<_> = procs.filter(|found| !seen.insert(*found)).collect();
    assert_eq!(twice, []);
}
