//! Rows as XML: `query_to_xml`, `table_to_xml` and `cursor_to_xml`.

use super::{Args, Context, name_of, write_value};
use crate::Function;
use crate::native::{Native, mismatch, optional_text, text, text_of};
use types::oid::*;
use types::{Datum, SqlResult};

/// As a subquery, the statement cannot write.
const QUERY: &str = r#"
DECLARE
  body text;
BEGIN
  EXECUTE 'SELECT string_agg(pg_catalog."xml.row"(q.*, $1, $2, $3, ''row''), '''') FROM ('
    || rtrim($1, E'; \n') || E'\n) AS q' INTO body USING $2, $3, $4;
  RETURN pg_catalog."xml.rows"(body, $3, $4, 'table');
END"#;

const TABLE: &str = r#"
DECLARE
  tag text := (SELECT relname FROM pg_catalog.pg_class WHERE oid = $1);
  body text;
BEGIN
  EXECUTE 'SELECT string_agg(pg_catalog."xml.row"(q.*, $1, $2, $3, $4), '''') FROM '
    || $1::text || ' AS q' INTO body USING $2, $3, $4, tag;
  RETURN pg_catalog."xml.rows"(body, $3, $4, tag);
END"#;

const CURSOR: &str = r#"
DECLARE
  source refcursor := $1;
  fetched record;
  parts text[];
BEGIN
  FOR i IN 1..$2 LOOP
    FETCH source INTO fetched;
    EXIT WHEN NOT FOUND;
    parts[i] := pg_catalog."xml.row"(fetched, $3, $4, $5, 'row');
  END LOOP;
  RETURN pg_catalog."xml.rows"(pg_catalog.array_to_string(parts, ''), $4, $5, 'table');
END"#;

/// An outermost element.
fn root(name: &Datum, namespace: &Datum, content: &str) -> SqlResult<String> {
    let name = name_of(text_of(name)?, true);
    let namespace = match text_of(namespace)? {
        "" => String::new(),
        uri => format!(" xmlns=\"{uri}\""),
    };
    let instance = "http://www.w3.org/2001/XMLSchema-instance";
    Ok(format!("<{name} xmlns:xsi=\"{instance}\"{namespace}>\n{content}</{name}>\n"))
}

/// The row, whether NULLs are shown, whether it stands alone, and for that case its namespace and name.
fn row(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let Datum::Record(record) = &args[0] else { return Err(mismatch("record", &args[0])) };
    let mut out = String::new();
    for (field, value) in record.fields() {
        let name = name_of(&field.name, true);
        if !matches!(value, Datum::Null) {
            out.push_str(&format!("  <{name}>"));
            write_value(value, field.ty, false, context, &mut out)?;
            out.push_str(&format!("</{name}>\n"));
        } else if bool::get(&args[1])? {
            out.push_str(&format!("  <{name} xsi:nil=\"true\"/>\n"));
        }
    }

    match bool::get(&args[2])? {
        true => text(root(&args[4], &args[3], &out)? + "\n"),
        false => text(format!("<row>\n{out}</row>\n\n")),
    }
}

/// The rows, whether they stand alone, and otherwise the namespace and name of the element around them.
fn rows(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let rows = optional_text(&args[0])?.unwrap_or_default();
    if bool::get(&args[1])? {
        text(rows)
    } else {
        text(root(&args[3], &args[2], &format!("\n{rows}"))?)
    }
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("xml.row", &[ANY, BOOL, BOOL, TEXT, TEXT], TEXT, row).stable(),
    Function::new("xml.rows", &[TEXT, BOOL, TEXT, TEXT], XML, rows).null_aware(),
    Function::script("query_to_xml", &[TEXT, BOOL, BOOL, TEXT], XML, QUERY),
    Function::script("table_to_xml", &[REGCLASS, BOOL, BOOL, TEXT], XML, TABLE).stable(),
    Function::script("cursor_to_xml", &[REFCURSOR, INT4, BOOL, BOOL, TEXT], XML, CURSOR),
];
