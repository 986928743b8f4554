CREATE EXTENSION pg_stat_statements;
CREATE TABLE customers (id int PRIMARY KEY, name text NOT NULL, city text NOT NULL);
CREATE TABLE products (id int PRIMARY KEY, name text NOT NULL, price numeric(8, 2) NOT NULL, stock int NOT NULL);
CREATE TABLE orders (
    customer int REFERENCES customers, id uuid DEFAULT gen_random_uuid(), product int NOT NULL REFERENCES products,
    quantity int NOT NULL, placed timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (customer, id));

INSERT INTO customers
SELECT i, 'Customer ' || i, ('{Lisbon,Oslo,Nairobi,Osaka,Quito,Perth}'::text[])[i % 6 + 1] FROM generate_series(1, 2000) i;
INSERT INTO products
SELECT i, ('{Red,Blue,Green,Black}'::text[])[i % 4 + 1] || ' ' || ('{kettle,lamp,chair,clock,rug}'::text[])[i % 5 + 1] || ' ' || i,
       5 + i % 90, 1000000
FROM generate_series(1, 200) i;
INSERT INTO orders (customer, product, quantity, placed)
SELECT 1 + 1999 * random() ^ 2, 1 + i % 200, 1 + i % 3, now() - i * interval '1 minute' FROM generate_series(1, 20000) i;
