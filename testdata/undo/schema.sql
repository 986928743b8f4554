-- The tables of `undo::generated`. Rows from 100,000 on belong to the writer that runs beside the undone transactions.
CREATE TABLE customers (id int PRIMARY KEY, email text UNIQUE, rank int UNIQUE, note text, edits int NOT NULL DEFAULT 0);
CREATE INDEX ON customers (upper(email));
CREATE INDEX ON customers (edits) WHERE note IS NOT NULL;

CREATE TABLE orders (
    id int, region int, customer int REFERENCES customers ON UPDATE CASCADE ON DELETE CASCADE,
    amount numeric CHECK (amount >= 0), twice numeric GENERATED ALWAYS AS (2 * amount) STORED, tags int[],
    PRIMARY KEY (id, region)) PARTITION BY LIST (region);
CREATE TABLE east PARTITION OF orders FOR VALUES IN (0);
CREATE TABLE west (
    tags int[], amount numeric CONSTRAINT orders_amount_check CHECK (amount >= 0),
    twice numeric GENERATED ALWAYS AS (2 * amount) STORED, customer int, region int NOT NULL, id int NOT NULL);
ALTER TABLE orders ATTACH PARTITION west FOR VALUES IN (1);
CREATE INDEX ON orders (customer);
CREATE INDEX ON orders USING gin (tags);

-- Without a key, and with equal rows.
CREATE TABLE items (id int, region int, body text,
    FOREIGN KEY (id, region) REFERENCES orders ON UPDATE CASCADE ON DELETE CASCADE DEFERRABLE);
CREATE INDEX ON items (id, region);
CREATE TABLE visits (id int PRIMARY KEY, customer int REFERENCES customers ON UPDATE CASCADE ON DELETE SET NULL, hours int4range,
    EXCLUDE USING gist (hours WITH &&) DEFERRABLE);
CREATE INDEX ON visits (customer);

-- Only these are truncated.
CREATE TABLE labels (id int PRIMARY KEY, name text UNIQUE);
CREATE TABLE drafts (id int REFERENCES labels ON DELETE CASCADE, body text);

CREATE TABLE journal (id int, what text);
CREATE FUNCTION count_edit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN new.edits := old.edits + 1; RETURN new; END';
CREATE TRIGGER count_edit BEFORE UPDATE OF note, email ON customers FOR EACH ROW EXECUTE FUNCTION count_edit();
CREATE FUNCTION write_journal() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN INSERT INTO journal VALUES (coalesce(new.id, old.id), tg_table_name || tg_op); RETURN NULL; END';
CREATE TRIGGER write_journal AFTER INSERT OR UPDATE OR DELETE ON orders FOR EACH ROW EXECUTE FUNCTION write_journal();

-- A text that is stored out of line for every seventh number.
CREATE FUNCTION text_of(n int) RETURNS text IMMUTABLE LANGUAGE sql RETURN repeat(md5(n::text), CASE n % 7 WHEN 0 THEN 300 ELSE 1 END);

INSERT INTO customers SELECT i, 'c' || i, i, CASE WHEN i < 50 THEN text_of(i) END FROM generate_series(1, 1200) i;
INSERT INTO orders (id, region, customer, amount, tags) SELECT i, i % 2, i / 2 + 1, i, ARRAY[i % 5] FROM generate_series(1, 100) i;
INSERT INTO items SELECT id, region, text_of(id) FROM orders, generate_series(1, 2);
INSERT INTO visits SELECT i, i, int4range(i, i + 1) FROM generate_series(1, 60) i;
INSERT INTO labels SELECT i, 'l' || i FROM generate_series(1, 30) i;
INSERT INTO drafts SELECT id, text_of(id) FROM labels, generate_series(1, 2);

-- A transaction inserts its number, so that a retry finds out whether it has committed.
CREATE TABLE done (id int PRIMARY KEY);
