-- Prints shapes.txt: every relation of pg_catalog and information_schema with its columns and indexes.
--
--   psql -AtX -f shapes.sql > shapes.txt       (against PostgreSQL 15)
--
-- A relation is its schema, name, OID, kind and the OIDs of the types of its rows and of arrays of them.
with relations as (
  select c.oid, n.nspname, c.relname, c.relkind, c.reltype, t.typarray
  from pg_class c join pg_namespace n on n.oid = c.relnamespace join pg_type t on t.oid = c.reltype
  where n.nspname in ('pg_catalog', 'information_schema') and c.relkind in ('r', 'v')
), columns as (
  select a.attrelid,
         string_agg(
           a.attname || ':' || a.atttypid || case when a.attnotnull then '!' else '' end,
           ' ' order by a.attnum) as line
  from pg_attribute a
  where a.attnum > 0 and not a.attisdropped
  group by a.attrelid
), indexes as (
  select i.indrelid,
         string_agg(
           E'\n+ ' || c.relname || ' ' || c.oid
             || case when i.indisprimary then ' p ' when i.indisunique then ' u ' else ' - ' end
             || (select string_agg(a.attname, ' ' order by k.place)
                 from unnest(i.indkey) with ordinality k(attnum, place)
                 join pg_attribute a on a.attrelid = i.indrelid and a.attnum = k.attnum),
           '' order by not i.indisprimary, c.relname) as lines
  from pg_index i join pg_class c on c.oid = i.indexrelid
  group by i.indrelid
)
select concat_ws(' ', r.nspname, r.relname, r.oid, r.relkind::text, r.reltype, r.typarray, c.line)
         || coalesce(i.lines, '')
from relations r join columns c on c.attrelid = r.oid left join indexes i on i.indrelid = r.oid
order by r.nspname, r.relname;
