-- Prints definitions.txt: the queries of PostgreSQL's own views. A line `= schema name` stands above each.
--
--   psql -AtX -f definitions.sql > definitions.txt       (against PostgreSQL 15)
select '= ' || schemaname || ' ' || viewname || E'\n' || rtrim(definition, ';')
from pg_views
where schemaname in ('pg_catalog', 'information_schema')
order by schemaname, viewname;
