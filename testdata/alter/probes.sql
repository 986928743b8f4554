-- What both servers have to answer alike after an action, a paragraph each.

SELECT tableoid::regclass::text, t::text FROM t

SELECT relname, attname, format_type(atttypid, atttypmod), attcollation::regcollation::text, attnotnull, attislocal, attinhcount,
attidentity, attgenerated, attstattarget, attstorage, attcompression, attfdwoptions, pg_get_expr(adbin, adrelid)
FROM pg_class c JOIN pg_attribute ON attrelid = c.oid LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
WHERE relnamespace IN ('s'::regnamespace, pg_my_temp_schema()) AND relkind IN ('r', 'p', 'f') AND attnum > 0 AND NOT attisdropped

SELECT conrelid::regclass::text, conname, pg_get_constraintdef(oid), conislocal, conparentid <> 0, obj_description(oid, 'pg_constraint'),
conindid::regclass::text
FROM pg_constraint WHERE connamespace IN ('s'::regnamespace, pg_my_temp_schema())

SELECT regexp_replace(pg_get_indexdef(oid), 'pg_temp\w*', ''), indisvalid, indisreplident, indisclustered, relispartition,
obj_description(oid, 'pg_class') || nullif(relispartition, true)
FROM pg_class JOIN pg_index ON indexrelid = oid WHERE relnamespace IN ('s'::regnamespace, pg_my_temp_schema())

SELECT relname, relkind, relpersistence, pg_get_viewdef(oid) FROM pg_class WHERE relnamespace = 's'::regnamespace AND relkind NOT IN ('i', 'I')

SELECT pg_get_statisticsobjdef(oid) FROM pg_statistic_ext

-- Reads that an index may answer.
SET enable_seqscan = off

SELECT id FROM t WHERE num > '1'

SELECT id FROM t WHERE num + 1 = 3 OR weight(num) = 3

SELECT id FROM t WHERE name = 'Bob'

SELECT id FROM t WHERE id > 0 AND name < 'a'

SELECT id FROM t WHERE id > 0 AND weight(name) > 3

SELECT id FROM t WHERE id > 0 AND seen > '2020-01-01 10:30'

SELECT id FROM t WHERE doc ->> 'kind' = '2'

RESET enable_seqscan

-- Later writes. A literal takes whatever type its column has now.
INSERT INTO t (id, k) VALUES (5, 1) RETURNING t::text

INSERT INTO $L (id, k, name, seen) VALUES (6, 1, 'ANN', '2023-01-01') RETURNING $L::text

INSERT INTO $L (id, k, num, name) VALUES (7, 1, '2', 'eve')

INSERT INTO $L (id, k, num, name) VALUES (8, 1, '200', '1')

UPDATE t SET name = 'ANN' WHERE id = 2

UPDATE t SET num = '9' WHERE id = 1

UPDATE t SET seen = '2020-01-01 11:00' WHERE id = 1

DELETE FROM t WHERE id IN (2, 3)

SELECT tableoid::regclass::text, t::text FROM t

SELECT other::text FROM other
