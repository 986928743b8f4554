//! SQL and PL/pgSQL, beginning with the statements of `testdata/sql`.

use crate::input::{Input, testdata};
use crate::runner::{fuzz, text};
use grammar::plpgsql::{self, Given, Header, Host, Returning};
use types::{Oid, SqlError, SqlResult, SqlType, oid};

/// A catalog that has whatever is asked for.
struct AnyCatalog;

impl Host for AnyCatalog {
    fn named(&self, text: &str) -> SqlResult<SqlType> {
        Ok(types::type_by_name(text).map_or(SqlType::TEXT, |info| SqlType::new(info.oid)))
    }

    fn copied(&self, _: &[String], is_row: bool) -> SqlResult<Option<(SqlType, Oid)>> {
        Ok(Some((SqlType::new(if is_row { oid::RECORD } else { oid::TEXT }), 0)))
    }

    fn collation(&self, _: &[String]) -> SqlResult<Option<Oid>> {
        Ok(Some(100))
    }

    fn interrupted(&self) -> Option<SqlError> {
        None
    }
}

fn statements() -> Vec<String> {
    let statement = |record: &str| {
        let lines = record
            .lines()
            .skip_while(|line| !line.starts_with("statement") && !line.starts_with("query"));
        lines.skip(1).take_while(|line| *line != "----").collect::<Vec<_>>().join("\n")
    };
    testdata("sql")
        .split("\n\n")
        .map(statement)
        .filter(|sql| (1..1500).contains(&sql.len()))
        .collect()
}

#[test]
fn sql() {
    let samples = statements().iter().map(|sql| Input::new("sql", sql)).collect();
    fuzz("sql", samples, &|_, bytes| {
        let Some(sql) = text(bytes) else { return false };
        let _ = (grammar::standard_strings(sql), grammar::split(sql), grammar::cut_names(sql));
        let parsed = grammar::parse(sql);

        let position = parsed.as_ref().err().and_then(|error| error.position).unwrap_or(0);
        assert!(position as usize <= sql.chars().count() + 1, "an error lies within the text");
        parsed.is_ok()
    });
}

#[test]
fn plpgsql() {
    let statements = statements();
    let bodies = statements.iter().filter_map(|sql| sql.split("$$").nth(1));
    let samples = bodies
        .filter(|body| body.to_lowercase().contains("begin"))
        .map(|body| Input::new("plpgsql", body));

    fuzz("plpgsql", samples.collect(), &|_, bytes| {
        let Some(code) = text(bytes) else { return false };
        let given = |name: &str| Given {
            names: vec![name.to_owned()],
            ty: SqlType::new(oid::RECORD),
            is_constant: false,
        };
        [Returning::Value, Returning::Set].into_iter().any(|result| {
            let header = Header {
                name: Some("f".to_owned()),
                variables: ["new", "old", "$1"].map(given).into(),
                result,
            };
            plpgsql::read(code, &header, &AnyCatalog).is_ok()
        })
    });
}
