-- The first rows of one warehouse: TPC-C, clause 4.3.3. Each customer has paid ten dollars and has one order.
INSERT INTO warehouse
VALUES ({w}, letters(6, 10), letters(10, 20), letters(10, 20), letters(10, 20), letters(2, 2), '123411111',
        uniform(0, 2000), 10 * {customers} * 1000);

INSERT INTO district
SELECT {w}, d, letters(6, 10), letters(10, 20), letters(10, 20), letters(10, 20), letters(2, 2), '123411111',
       uniform(0, 2000), {customers} * 1000, {customers} + 1
FROM generate_series(1, 10) d;

INSERT INTO stock
SELECT {w}, i, uniform(10, 100), letters(240, 240), 0, 0, 0, letters(26, 50) FROM generate_series(1, {items}) i;

INSERT INTO customer
SELECT {w}, d, c, letters(8, 16), 'OE', s[name / 100 + 1] || s[name / 10 % 10 + 1] || s[name % 10 + 1],
       letters(10, 20), letters(10, 20), letters(10, 20), letters(2, 2), '123411111', letters(16, 16), now(),
       CASE WHEN random() < 0.1 THEN 'BC' ELSE 'GC' END, 5000000, uniform(0, 5000), -1000, 1000, 1, 0, letters(300, 500)
FROM (SELECT d, c, CASE WHEN c <= {names} THEN c - 1 ELSE (uniform(0, 255) | uniform(0, 999)) % {names} END AS name
      FROM generate_series(1, 10) d, generate_series(1, {customers}) c) named,
     (SELECT '{syllables}'::text[] AS s) syllables;

INSERT INTO history
SELECT {w}, d, c, {w}, d, now(), 1000, letters(12, 24) FROM generate_series(1, 10) d, generate_series(1, {customers}) c;

-- A prime beyond the number of customers spreads them over the orders, each once.
INSERT INTO orders
SELECT {w}, d, o, o * 7919 % {customers} + 1, now(), CASE WHEN o <= {delivered} THEN uniform(1, 10) END, uniform(5, 15), true
FROM generate_series(1, 10) d, generate_series(1, {customers}) o;

INSERT INTO new_order SELECT o_w_id, o_d_id, o_id FROM orders WHERE o_w_id = {w} AND o_carrier_id IS NULL;

INSERT INTO order_line
SELECT o_w_id, o_d_id, o_id, n, uniform(1, {items}), o_w_id, CASE WHEN o_id <= {delivered} THEN o_entry_d END, 5,
       CASE WHEN o_id <= {delivered} THEN 0 ELSE uniform(1, 999999) END, letters(24, 24)
FROM orders, generate_series(1, o_ol_cnt) n
WHERE o_w_id = {w};
