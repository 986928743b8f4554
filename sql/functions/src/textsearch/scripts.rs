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

const STATISTICS: &str = "
BEGIN
  RETURN QUERY EXECUTE
    'SELECT u.lexeme, count(*)::int, sum(coalesce(cardinality(u.positions), 1))::int
     FROM (' || rtrim($1, E'; \\n') || ') AS q(v), unnest(q.v) AS u GROUP BY u.lexeme';
END";

const WEIGHED_STATISTICS: &str = "
BEGIN
  RETURN QUERY EXECUTE
    'SELECT w.lexeme, count(*)::int, sum(w.places)::int
     FROM (' || rtrim($1, E'; \\n') || ') AS q(v),
       LATERAL (
         SELECT u.lexeme, (SELECT count(*) FROM unnest(u.weights) AS x
                           WHERE strpos(upper($1), x) > 0) AS places
         FROM unnest(q.v) AS u) AS w
     WHERE w.places > 0 GROUP BY w.lexeme'
    USING $2;
END";

const COLUMNS: &[(&str, types::Oid)] = &[("word", TEXT), ("ndoc", INT4), ("nentry", INT4)];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::script("ts_rewrite", &[TSQUERY, TEXT], TSQUERY, REWRITE),
    Function::script("ts_stat", &[TEXT], RECORD, STATISTICS).columns(COLUMNS),
    Function::script("ts_stat", &[TEXT, TEXT], RECORD, WEIGHED_STATISTICS).columns(COLUMNS),
];
