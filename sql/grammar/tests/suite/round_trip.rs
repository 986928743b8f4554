//! What is parsed and printed parses to the same tree again. That includes the old spellings that the catalog may have.

use grammar::ast::{Expr, Node, Statement, TableFactor, Visit, Walk, visit_expressions_mut};
use grammar::{Utility, parse, parse_statement, split};
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::collections::BTreeMap;
use std::fs::{read_dir, read_to_string};
use std::ops::ControlFlow;

const TESTDATA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../testdata");

fn check(mut tree: Statement, origin: &str) {
    let printed = tree.to_string();
    let again =
        parse_statement(&printed).unwrap_or_else(|error| panic!("{origin}\n{printed}\n{error}"));
    assert_eq!(again.to_string(), printed, "{origin}");

    // SQL/XML is printed as calls. No walk replaces an XMLTABLE, so there the texts have to do.
    let _ = visit_expressions_mut(&mut tree, |expr| {
        if let Expr::Xml(xml) = expr {
            *expr = xml.to_call();
        }
        ControlFlow::<()>::Continue(())
    });
    let xml_table = tree.walk(&mut |node| match node {
        Node::Table(TableFactor::XmlTable(_)) => Walk::Stop,
        _ => Walk::Descend,
    });
    assert!(xml_table.is_break() || again == tree, "another tree:\n{origin}\n{printed}");
}

/// The part of a statement that can be printed.
fn printable(statement: Statement) -> Option<Statement> {
    match statement {
        Statement::Query(_) | Statement::Dml(_) | Statement::Call(_) | Statement::Notify { .. } => {
            Some(statement)
        }
        Statement::Explain(explain) => printable(*explain.statement),
        _ => match statement.utility()? {
            Utility::CreateView(view) => Some(Statement::Query(view.query.clone())),
            _ => None,
        },
    }
}

#[test]
fn the_queries_of_the_sql_scripts_survive_printing() {
    let folders = read_dir(format!("{TESTDATA}/sql")).unwrap();
    let files = folders.flat_map(|folder| read_dir(folder.unwrap().path())).flatten();
    let mut count = 0;

    for file in files {
        let script = read_to_string(file.unwrap().path()).unwrap();
        for record in script.split("\n\n") {
            let is_head = |line: &str| line.starts_with("statement ") || line.starts_with("query");
            let lines = record.lines().skip_while(|line| !is_head(line)).skip(1);
            let sql = lines.take_while(|line| *line != "----").collect::<Vec<_>>().join("\n");

            // The scripts themselves say which texts have to be refused.
            let texts = split(&sql).unwrap_or_default();
            for tree in texts.into_iter().filter_map(|text| printable(parse_statement(text).ok()?))
            {
                check(tree, &sql);
                count += 1;
            }
        }
    }
    assert!(count > 5_000, "only {count} queries");
}

/// The productions of each symbol. The first one ends the recursion.
type Productions<'a> = BTreeMap<&'a str, Vec<&'a str>>;

fn generate(
    productions: &Productions<'_>,
    symbol: &str,
    depth: u32,
    rng: &mut ChaCha8Rng,
) -> String {
    let choices = &productions[symbol];
    let production = if depth == 0 { choices[0] } else { choices.choose(rng).unwrap() };

    // Every second piece is optional, and within a piece every second part is a symbol.
    let mut text = String::new();
    for (at, piece) in production.split(['«', '»']).enumerate() {
        if at % 2 == 1 && (depth == 0 || rng.random_bool(0.6)) {
            continue;
        }
        for (at, part) in piece.split(['{', '}']).enumerate() {
            match at % 2 {
                0 => text += part,
                _ => text += &generate(productions, part, depth.saturating_sub(1), rng),
            }
        }
    }
    text
}

#[test]
fn generated_statements_survive_printing() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/suite/productions.txt");
    let (text, mut productions) = (read_to_string(path).unwrap(), Productions::new());
    for (symbol, choices) in text.lines().filter_map(|line| line.split_once(" ::= ")) {
        productions.entry(symbol).or_default().extend(choices.split(" | "));
    }

    for seed in testkit::seeds(0..5_000) {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let sql = generate(&productions, "statement", rng.random_range(3..8), &mut rng);
        let origin = format!("SEED={seed} {sql}");

        match parse(&sql) {
            Ok(mut parsed) => check(parsed.remove(0).ast, &origin),
            // The productions know no precedence, and comparisons do not associate.
            Err(error) => assert_eq!(error.message, "syntax error at or near \"<=\"", "{origin}"),
        }
    }
}

#[test]
fn old_spellings_survive_printing_and_only_the_catalog_may_have_them() {
    for sql in [
        "select a::nvarchar(max), a::array<int>, a::float(5, 2)",
        "select interval '1' day(3), current_date(), cast(a as date format 'DD')",
        "select f(a)[1], array[1, 2][1:], row(1, 2).f1",
        "(select a order by a) order by b",
        "(select a limit 2 offset 2) limit 1 offset 1",
        "with a as (select 1) (with b as (select 2) select 3)",
    ] {
        assert!(parse(sql).is_err(), "{sql}");
        check(parse_statement(sql).expect(sql), sql);
    }
}
