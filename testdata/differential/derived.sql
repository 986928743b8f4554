-- Run in PostgreSQL at the end of a script. Each row is a statement with constants over the script's types and tables.
WITH columns AS (
    SELECT attrelid::regclass AS relation, attname AS name, atttypid, atttypmod, format_type(atttypid, atttypmod) AS type
    FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
    WHERE attrelid >= 16384 AND relkind = 'r' AND relpersistence <> 't' AND attnum > 0 AND NOT attisdropped
), types AS (
    SELECT type, 'c' || row_number() OVER (ORDER BY type) AS name
    FROM columns
    WHERE atttypmod >= 0 OR atttypid >= 16384
    GROUP BY type
), keys AS (
    SELECT relation, name, format('coalesce(%I, %L) = %2$L', name, '1') AS key
    FROM columns
    WHERE type IN ('integer', 'text') AND pg_relation_size(relation) = 8192
    ORDER BY relation::oid, name
    LIMIT 1
), samples AS (
    SELECT DISTINCT ON (atttypid) relation, name
    FROM columns
    WHERE pg_relation_size(relation) = 8192
    ORDER BY atttypid, relation::oid, name
)
SELECT statement FROM (
    -- Literals are assigned to each type that has a modifier or is a user's.
    SELECT 1, format('CREATE TABLE assigned_%s (value %s)', name, type) FROM types
    UNION ALL
    SELECT 2, format('INSERT INTO assigned_%s VALUES (%L) RETURNING value', name, literal)
    FROM types, unnest(ARRAY['1', '12.3456', '{1.55}', '2001-02-03 04:05:06.789']) literal
    UNION ALL
    -- So are the arguments of EXECUTE.
    SELECT 3, format('PREPARE assign_%s AS INSERT INTO assigned_%1$s VALUES ($1) RETURNING value', name) FROM types
    UNION ALL
    SELECT 4, format('EXECUTE assign_%s (%L)', name, literal)
    FROM types, unnest(ARRAY['101', '12.3456', '{1.55}']) literal
    UNION ALL
    -- An output column is repeated in each kind of clause.
    SELECT 5, format(form, key, name, relation)
    FROM keys, unnest(ARRAY[
        'SELECT %s, count(%I) FROM %s GROUP BY %1$s',
        'SELECT %s, count(%I) FROM %s GROUP BY CUBE (%1$s, %2$I)',
        'SELECT DISTINCT %s, %I IS NULL FROM %s ORDER BY %1$s',
        'SELECT %s, count(%I) OVER (PARTITION BY %1$s) FROM %3$s']) form
    UNION ALL
    -- A subquery is tied by the equality of each type, which need not be that of GROUP BY.
    SELECT 6, format('SELECT sum((SELECT count(*) FROM %s i WHERE i.%I = o.%2$I)) FROM %1$s o', relation, name)
    FROM samples
) statements (pass, statement)
ORDER BY pass, statement
