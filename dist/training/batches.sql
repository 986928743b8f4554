-- Builds, and writes of thousands of rows, for dist/train.
CREATE TABLE settled AS SELECT * FROM payment WHERE id % 3 > 0;
ALTER TABLE settled ADD PRIMARY KEY (id);
CREATE UNIQUE INDEX ON settled (token);
INSERT INTO settled SELECT * FROM payment WHERE id % 2 = 0 ON CONFLICT (id) DO UPDATE SET amount = excluded.amount + 1;
MERGE INTO settled s USING (SELECT * FROM payment WHERE id % 5 = 0) p ON p.id = s.id
    WHEN MATCHED AND p.amount < 0 THEN DELETE WHEN MATCHED THEN UPDATE SET at = p.at WHEN NOT MATCHED THEN INSERT (id, token) VALUES (p.id, p.token);
UPDATE settled SET token = gen_random_uuid() FROM holder h WHERE h.id = holder AND 'r3' = ANY (roles);
UPDATE payment SET details = details || '{"seen": true}', purpose = purpose || ' again' WHERE id % 15 = 0;
SELECT format('DELETE FROM settled WHERE id > %s AND id <= %s', g, g + 700) FROM generate_series(0, :rows / 2, 700) g \gexec

CREATE TABLE history (LIKE payment, PRIMARY KEY (holder, id)) PARTITION BY HASH (holder);
SELECT format('CREATE TABLE history_%s PARTITION OF history FOR VALUES WITH (MODULUS 6, REMAINDER %1$s)', g) FROM generate_series(0, 5) g \gexec
WITH old AS (DELETE FROM payment WHERE id % 6 = 1 RETURNING *) INSERT INTO history SELECT * FROM old;
DELETE FROM holder WHERE id % 5 = 0;

CREATE TABLE term (holder int, during daterange, EXCLUDE USING gist (holder WITH =, during WITH &&));
INSERT INTO term SELECT id, daterange(date '2020-01-01' + g * 90, date '2020-03-01' + g * 90) FROM holder, generate_series(1, 2) g;
CREATE MATERIALIZED VIEW turnover AS SELECT holder, sum(amount) FROM payment GROUP BY 1;
REFRESH MATERIALIZED VIEW turnover;
DROP TABLE settled, history, term, journal, payment, holder CASCADE;
