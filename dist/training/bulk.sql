-- Loads, reports and bulk changes for dist/train. :rows is the size of the largest table.
CREATE TABLE buyer (id int PRIMARY KEY, name text NOT NULL, region char(10), balance numeric(12, 2));
CREATE TABLE sale (id bigint PRIMARY KEY, buyer int NOT NULL, day date, price numeric(10, 2), amount int, state text, note text, tags jsonb);
INSERT INTO buyer SELECT g, 'buyer ' || g, 'region ' || g % 25, g % 9973 / 3.0 FROM generate_series(1, :rows / 10) g;
INSERT INTO sale SELECT g, 1 + g * 7 % (:rows / 10), date '2020-01-01' + g % 1500, g % 9973 / 7.0, g % 50,
    (ARRAY['new', 'paid', 'sent'])[1 + g % 3], md5(g::text), jsonb_build_object('n', g % 10) FROM generate_series(1, :rows) g;
CREATE INDEX ON sale (buyer, day);
CREATE INDEX ON sale (note);
ALTER TABLE sale ADD FOREIGN KEY (buyer) REFERENCES buyer;
ANALYZE;

SELECT query FROM unnest(ARRAY[
    $$SELECT state, sum(amount), sum(price * (1 - amount / 100.0)), avg(price), count(*) FROM sale WHERE day < '2023-12-01' GROUP BY 1 ORDER BY 1$$,
    $$SELECT sum(price * amount) FROM sale WHERE day >= '2021-01-01' AND day < '2022-01-01' AND amount < 24 AND price BETWEEN 100 AND 900$$,
    $$SELECT region, extract(year FROM day), sum(price) FROM sale JOIN buyer b ON b.id = buyer WHERE state <> 'new' GROUP BY 1, 2 ORDER BY 3 DESC$$,
    $$SELECT name, count(s.id) FROM buyer b LEFT JOIN sale s ON s.buyer = b.id AND note NOT LIKE '%ab%c%' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 20$$,
    $$SELECT count(*) FROM sale a JOIN sale b ON a.id = b.id + 1 AND a.amount > b.amount$$,
    $$SELECT count(*) FROM buyer b WHERE balance > 3000 AND NOT EXISTS (SELECT FROM sale WHERE buyer = b.id AND price > 1400)$$,
    $$SELECT sum(price) FROM buyer b JOIN sale ON buyer = b.id WHERE b.id < 200$$,
    $$SELECT buyer FROM sale GROUP BY 1 HAVING sum(amount) > 400$$,
    $$SELECT count(DISTINCT buyer), max(tags ->> 'n') FROM sale WHERE state IN ('new', 'sent')$$,
    $$SELECT max(rank) FROM (SELECT rank() OVER (PARTITION BY buyer ORDER BY price) FROM sale) ranked$$,
    $$SELECT id, note, price, day FROM sale WHERE amount < 5 ORDER BY note$$
]) query, generate_series(1, 3) \gexec

\set rows_file `mktemp`
COPY sale TO STDOUT \g :rows_file
UPDATE sale SET price = price + 1 WHERE amount < 20;
DELETE FROM sale;
\set load '\\copy sale FROM ' :'rows_file'
:load
\set removed `rm :'rows_file'`
ALTER TABLE sale ALTER price TYPE numeric(14, 3);
DROP TABLE sale, buyer;
