-- Each needs more than the budget for one value or call, and has to fail with 53200.
SELECT cardinality(hstore('a', repeat('x', 100000)) -> array_fill('a'::text, ARRAY[50000]))
SELECT cardinality(hstore('a', repeat('x', 8000)) -> array_fill('a'::text, ARRAY[100000]))
SELECT hstore(array_agg(g::text), array_fill(repeat('x', 100000), ARRAY[20000])) IS NULL FROM generate_series(1, 20000) g
SELECT length(ts_headline('simple', repeat('b ', 30000), 'b'::tsquery, 'HighlightAll=true, StartSel=' || repeat('x', 30000)))
SELECT count(*) FROM jsonb_to_recordset(('[' || repeat('{"a": "b"},', 2000) || '{}]')::jsonb) AS x (a char(1000000))
SELECT length(array_to_string(array_fill(1, ARRAY[20000]), repeat('x', 45000)))
SELECT length(array_replace(array_fill('a'::text, ARRAY[20000]), 'a', repeat('x', 45000))::text)
SELECT length(to_jsonb(array_fill(repeat('x', 45000), ARRAY[20000]))::text)
SELECT length(regexp_replace(repeat('a', 30000), '.*', repeat('\&', 30000)))
SELECT length(format(repeat('%1$s', 30000), repeat('a', 30000)))
