//! Functions of full-text search that run a query which they are given.

use crate::Function;
use types::oid::*;

const REWRITE: &str = "
DECLARE
  result tsquery := $1;
  target tsquery;
  substitute tsquery;
BEGIN
  FOR target, substitute IN EXECUTE $2 LOOP
    IF target IS NOT NULL AND substitute IS NOT NULL THEN
      result := ts_rewrite(result, target, substitute);
    END IF;
  END LOOP;
  RETURN result;
END";

const STATISTICS: &str = "BEGIN RETURN QUERY SELECT * FROM pg_catalog.ts_stat($1, ''); END";

const WEIGHED_STATISTICS: &str = r#"
BEGIN
  RETURN QUERY EXECUTE
    'SELECT * FROM pg_catalog."ts_stat.rows"((SELECT pg_catalog."ts_stat.count"(v, $1)
     FROM (' || rtrim($1, E'; \n') || E'\n) AS q(v)))'
    USING $2;
END"#;

pub(super) const COLUMNS: &[(&str, types::Oid)] =
    &[("word", TEXT), ("ndoc", INT4), ("nentry", INT4)];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::script("ts_rewrite", &[TSQUERY, TEXT], TSQUERY, REWRITE),
    Function::script("ts_stat", &[TEXT], RECORD, STATISTICS).columns(COLUMNS),
    Function::script("ts_stat", &[TEXT, TEXT], RECORD, WEIGHED_STATISTICS).columns(COLUMNS),
];
