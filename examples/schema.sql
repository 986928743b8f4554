CREATE TABLE accounts (id int PRIMARY KEY, balance numeric NOT NULL CHECK (balance >= 0));

-- The client chooses the id, so that a repeated transfer is recognised.
CREATE TABLE transfers (
    id uuid PRIMARY KEY,
    source int NOT NULL REFERENCES accounts,
    target int NOT NULL REFERENCES accounts,
    amount numeric NOT NULL CHECK (amount > 0)
);

INSERT INTO accounts VALUES (1, 10000), (2, 0);
