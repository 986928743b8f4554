-- Documents, text, arrays, times and searches for dist/train.
CREATE INDEX ON payment USING gin (details);
CREATE INDEX ON payment USING gin (to_tsvector('english', purpose));
CREATE INDEX ON holder USING gin (name gin_trgm_ops);
CREATE INDEX ON holder USING gin (roles);
ANALYZE holder, payment;

SELECT query FROM unnest(ARRAY[
    $$SELECT details ->> 'channel', avg((details -> 'risk')::float8), max(details #>> '{steps,1,n}') FROM payment WHERE details ? 'steps' GROUP BY 1$$,
    $$SELECT count(*) FROM payment, jsonb_array_elements(details -> 'steps') step WHERE step @> '{"ok": true}' AND details @@ '$.risk > 0.5'$$,
    $$SELECT jsonb_set(details, '{risk}', '0') || profile, jsonb_path_query_first(profile, '$.home.town') FROM payment JOIN holder h ON h.id = holder$$,
    $$SELECT holder, json_agg(json_build_object('at', at, 'amount', amount) ORDER BY at) FROM payment GROUP BY 1$$,
    $$SELECT max(upper(substr(purpose, 9, 12)) || lower(split_part(purpose, ',', 2))), sum(length(replace(purpose, ' ', ''))), max(md5(purpose)) FROM payment$$,
    $$SELECT count(*) FILTER (WHERE purpose ILIKE '%LEGAL%7%'), max(regexp_replace(purpose, '\d+', '#')) FROM payment WHERE purpose ~ 'ending [0-7]'$$,
    $$SELECT to_char(date_trunc('day', at AT TIME ZONE 'Asia/Tokyo'), 'DD Mon'), sum(amount / 1.07), max(at + interval '3 days') FROM payment GROUP BY 1$$,
    $$SELECT word, count(DISTINCT holder) FROM payment, unnest((string_to_array(purpose, ' '))[3:5]) word GROUP BY 1$$,
    $$SELECT cardinality(array_agg(id)), string_agg(token::text, ',') FROM payment GROUP BY holder$$,
    $$SELECT max(total - before) FROM (SELECT sum(amount) OVER w total, lag(amount) OVER w before FROM payment WINDOW w AS (PARTITION BY holder ORDER BY at)) s$$,
    $$SELECT DISTINCT ON (holder) holder, amount FROM payment ORDER BY holder, amount DESC$$,
    $$SELECT sum(amount) FROM holder h, LATERAL (SELECT amount FROM payment WHERE holder = h.id ORDER BY at LIMIT 5) first$$
]) query, generate_series(1, 2) \gexec

SELECT format(query, g) FROM unnest(ARRAY[
    $$SELECT max(amount) FROM payment WHERE details @> '{"channel": "c1", "risk": 0.%s}'$$,
    $$SELECT id, ts_rank(to_tsvector('english', purpose), q) FROM payment, to_tsquery('english', 'invoice & %s') q WHERE to_tsvector('english', purpose) @@ q$$,
    $$SELECT id FROM holder WHERE name ILIKE '%%a%s%%' AND roles && '{r1,r2}'$$,
    $$SELECT sum(amount) FROM payment WHERE holder BETWEEN %1$s AND %1$s + 20$$
]) query, generate_series(10, 89) g \gexec
