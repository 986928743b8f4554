-- Adds to the tables of `sharddb bench --workload tpcc --shrink 100` what the pgbench scripts of this folder need.
ALTER ROLE postgres SET search_path = sharddb_bench_tpcc;
SET search_path = sharddb_bench_tpcc;

CREATE TABLE account (id int PRIMARY KEY, code int NOT NULL, item int REFERENCES item, name text, balance numeric(12, 2));
CREATE INDEX ON account (code);
INSERT INTO account SELECT g, 1001 - g, g, md5(g::text), g FROM generate_series(1, 1000) g;
ANALYZE account;

CREATE FUNCTION place_order(w int, d int, c int, first_item int) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
    tax int; discount int; o int; price bigint; info text; total bigint := 0;
BEGIN
    SELECT w_tax INTO tax FROM warehouse WHERE w_id = w;
    SELECT c_discount INTO discount FROM customer WHERE c_w_id = w AND c_d_id = d AND c_id = c;
    UPDATE district SET d_next_o_id = d_next_o_id + 1 WHERE d_w_id = w AND d_id = d RETURNING d_next_o_id - 1 INTO o;
    INSERT INTO orders VALUES (w, d, o, c, now(), NULL, 10, true);
    INSERT INTO new_order VALUES (w, d, o);
    FOR n IN 1..10 LOOP
        SELECT i_price INTO price FROM item WHERE i_id = first_item + n;
        UPDATE stock SET s_quantity = s_quantity - 5 + CASE WHEN s_quantity < 15 THEN 91 ELSE 0 END, s_ytd = s_ytd + 5
        WHERE s_w_id = w AND s_i_id = first_item + n RETURNING substr(s_dist, d * 24 - 23, 24) INTO info;
        INSERT INTO order_line VALUES (w, d, o, n, first_item + n, w, NULL, 5, 5 * price, info);
        total := total + 5 * price;
    END LOOP;
    RETURN total;
END $$;
