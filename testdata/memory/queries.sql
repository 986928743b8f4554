-- Each gives one value, which has to be PostgreSQL's. $ROWS stands for each line of sources.sql.
SELECT sum(length(v)) FROM (SELECT v FROM $ROWS r ORDER BY -id OFFSET 1) s
SELECT count(*) FROM (SELECT v FROM $ROWS r GROUP BY v) s
SELECT count(*) FROM (SELECT DISTINCT v FROM $ROWS r) s
SELECT count(DISTINCT v) FROM $ROWS r
SELECT sum(length(m)) FROM (SELECT max(v) m FROM $ROWS r GROUP BY id % 50000) s
SELECT count(*) FROM (SELECT v FROM $ROWS r GROUP BY ROLLUP (id % 3, v)) s
SELECT count(*) FROM (SELECT v FROM $ROWS r EXCEPT SELECT '') s
WITH w AS MATERIALIZED $ROWS SELECT (SELECT sum(length(v)) FROM w) + (SELECT count(*) FROM w)
SELECT sum(length(l)) FROM (SELECT lag(v) OVER (PARTITION BY id % 200 ORDER BY id) l FROM $ROWS r) s
SELECT sum(length(a.v) + length(b.v)) FROM (SELECT * FROM $ROWS r OFFSET 0) a JOIN (SELECT * FROM $ROWS r OFFSET 0) b ON a.id = b.id + 1
SELECT sum(length(m)) FROM (SELECT max(repeat(note, 300)) m FROM seeds GROUP BY other) s
SELECT string_agg((v NOT IN (SELECT v FROM $ROWS r)) || '', ',') FROM (VALUES (''), (repeat(md5('7'), 1200)), (repeat(md5('7'), 30000))) t (v)
SELECT sum(length(s)) FROM (SELECT string_agg(v, '') s FROM $ROWS r GROUP BY id % 240) s
SELECT sum(cardinality(s)) + sum(n) FROM (SELECT array_agg(v ORDER BY -id) s, count(*) FILTER (WHERE id > 9) n FROM $ROWS r GROUP BY id % 240) s
SELECT count(DISTINCT v) || ' ' || count(*) FILTER (WHERE id > 9) || ' ' || cardinality(array_agg(id)) FROM $ROWS r
SELECT sum(length(s)) FROM (SELECT string_agg(repeat(note, 300), '') s FROM seeds GROUP BY id % 3000) s
SELECT sum(length(v)) FROM in_sql() v
SELECT sum(length(v)) FROM (SELECT in_sql() v) s
SELECT sum(length(v)) FROM in_plpgsql() v

-- Few rows that become many, or large.
SELECT sum(n) FROM (SELECT count(*) n FROM (SELECT g a, g b, g c, g d, g e, g f, g h, g i, g j, g k, g l, g m FROM generate_series(1, 1024) g) t GROUP BY CUBE (a, b, c, d, e, f, h, i, j, k, l, m)) s
SELECT sum(cardinality(hstore('a', repeat('x', 1000 + g)) -> array_fill('a'::text, ARRAY[500]))) FROM generate_series(1, 1024) g
SELECT cardinality(h -> k) || ' ' || (h ?& k AND h @> h AND h - k = h - h AND slice(h, k) = h) FROM (SELECT k, hstore(k, k) h FROM (SELECT array_agg(note) k FROM seeds) a) s
SELECT sum(length(s)) FROM (SELECT string_agg(repeat(note, 30), '') OVER (ORDER BY other) s FROM seeds WHERE id <= 1500) s
SELECT sum(cardinality(s)) FROM (SELECT array_agg(id) OVER (ORDER BY id) s FROM seeds WHERE id <= 9000) s
SELECT count(*) FROM (SELECT DISTINCT repeat(b.note, 30000) FROM seeds a JOIN seeds b ON b.other = a.id WHERE (a.id + b.other) % 250 = 0) s
