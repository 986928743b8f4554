-- What `undo::generated` makes its transactions of. $A is a number from 1 to 60, $M one from 2 to 5, and $N is new each time.

-- Transactions that are undone. PostgreSQL never runs these.
UPDATE customers SET note = text_of(id + $N) WHERE id < $A
UPDATE customers SET note = NULL WHERE id % $M = 0 AND id < 100
UPDATE customers SET email = email || 'x' WHERE id BETWEEN $A AND $A + 20
UPDATE customers SET rank = 1201 - rank WHERE id < 100000
UPDATE customers SET id = id + 1 WHERE id < 100000 AND id > 1100
UPDATE customers SET id = 61 - id WHERE id <= 60
UPDATE customers SET id = $N WHERE id = $A
UPDATE customers SET edits = edits WHERE id < 100000
DELETE FROM customers WHERE id % $M = 0 AND id < $A
DELETE FROM customers WHERE id < 100000
DELETE FROM customers WHERE id = $A; UPDATE customers SET id = $A WHERE id = $A + 1
INSERT INTO customers VALUES ($N, 'n$N', $N, text_of(7 * $N)); UPDATE customers SET id = -$N WHERE id = $N
INSERT INTO customers SELECT i, 'u' || i, -i FROM generate_series($A, $A + 9) i ON CONFLICT (id) DO UPDATE SET note = text_of($N)
UPDATE orders SET amount = 0, tags = tags || $A WHERE id < 100000
UPDATE orders SET region = 1 - region WHERE id % $M = 0 AND id < $A
UPDATE orders SET id = id + 1000 WHERE id BETWEEN $A AND $A + 5
DELETE FROM orders WHERE id BETWEEN $A AND $A + 9
INSERT INTO orders (id, region, customer, amount) SELECT $N, id % 2, id, 1 FROM customers WHERE id = $A
MERGE INTO orders USING generate_series($A, $A + 9) i ON id = i WHEN MATCHED AND i % 2 = 0 THEN DELETE WHEN MATCHED THEN UPDATE SET amount = i
UPDATE items SET body = text_of(id + $M) WHERE id < $A
DELETE FROM items WHERE id % $M = 0 AND id < 100000
INSERT INTO items SELECT * FROM items WHERE id = $A
UPDATE visits SET hours = int4range(lower(hours) + $M, upper(hours) + $M)
UPDATE labels SET name = name || '$N' WHERE id % $M = 0
DELETE FROM labels WHERE id = $A / 2
SAVEPOINT s; DELETE FROM customers WHERE id < $A; UPDATE customers SET id = $N WHERE id = 70; ROLLBACK TO s
SET CONSTRAINTS ALL DEFERRED
SET LOCAL sharddb.transaction_spill_bytes = '64kB'

-- The same, but no earlier transaction can be undone after them.
TRUNCATE drafts
TRUNCATE labels CASCADE
TRUNCATE labels, drafts; INSERT INTO labels SELECT i, 'l' || i + 1 FROM generate_series(20, 40) i; INSERT INTO drafts VALUES (25, text_of(7))

-- Transactions that stay.
UPDATE customers SET note = text_of($N) WHERE id % 9 = $M AND id < 100
UPDATE customers SET id = $N WHERE id = $A
UPDATE orders SET amount = amount + $A WHERE id % $M = 0 AND id < 100000
DELETE FROM orders WHERE id = $A
INSERT INTO drafts SELECT id, text_of($N) FROM labels WHERE id = $A / 2

-- Those of the other writer, whose $N lies above 100,000.
INSERT INTO customers VALUES ($N, 'w$N', $N, text_of($N)); INSERT INTO orders (id, region, customer, amount) VALUES ($N, $N % 2, $N, $A)
INSERT INTO items SELECT id, region, text_of($N) FROM orders WHERE id BETWEEN $N - $M AND $N
UPDATE customers SET note = text_of($N) WHERE id BETWEEN $N - $M AND $N
DELETE FROM customers WHERE id = $N - 2 * $M
