-- PL/pgSQL, SQL functions, triggers and recursion for dist/train.
CREATE FUNCTION interest(amount numeric, days int) RETURNS numeric LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
    rate numeric := CASE WHEN amount < 0 THEN 0.11 ELSE 0.02 END;
BEGIN
    IF days IS NULL OR days = 0 THEN RETURN 0; END IF;
    RETURN round(amount * rate * days / 365, 2);
END $$;
SELECT sum(interest(amount, (id % 90)::int)) FROM payment;

CREATE FUNCTION last_amount(int) RETURNS numeric LANGUAGE sql STABLE AS 'SELECT amount FROM payment WHERE holder = $1 ORDER BY at DESC LIMIT 1';
CREATE FUNCTION statement_of(who int) RETURNS TABLE (line text, total numeric) LANGUAGE plpgsql STABLE AS $$
DECLARE
    paid record;
BEGIN
    total := 0;
    FOR paid IN SELECT * FROM payment WHERE holder = who ORDER BY at LOOP
        total := total + paid.amount;
        line := paid.at::date || ' ' || (paid.details ->> 'channel');
        RETURN NEXT;
    END LOOP;
END $$;
SELECT max(line), sum(total), sum(last_amount(id)) FROM holder, statement_of(id) WHERE id % 4 = 0;

CREATE TABLE journal (id bigserial PRIMARY KEY, holder int, change jsonb, at timestamptz DEFAULT now());
CREATE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF new.balance < -1e9 THEN RAISE 'holder % is overdrawn', new.id; END IF;
    new.name := btrim(new.name);
    RETURN new;
END $$;
CREATE FUNCTION record() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO journal (holder, change) VALUES (new.id, jsonb_build_object('action', tg_op, 'row', to_jsonb(new) - 'profile'));
    RETURN NULL;
END $$;
CREATE TRIGGER guard BEFORE UPDATE ON holder FOR EACH ROW EXECUTE FUNCTION guard();
CREATE TRIGGER record AFTER UPDATE ON holder FOR EACH ROW WHEN (old.balance <> new.balance) EXECUTE FUNCTION record();
UPDATE holder SET balance = balance + id % 17;

DO $$
DECLARE
    paid payment;
    known numeric;
    sums bigint[] := array_fill(0, ARRAY[16]);
BEGIN
    FOR paid IN SELECT * FROM payment WHERE id % 10 = 0 LOOP
        SELECT balance INTO STRICT known FROM holder WHERE id = paid.holder;
        BEGIN
            UPDATE holder SET balance = known + paid.amount / (paid.id % 70) WHERE id = paid.holder;
        EXCEPTION WHEN division_by_zero THEN
            EXECUTE format('SELECT count(*) FROM %I WHERE holder = $1', 'payment') INTO known USING paid.holder;
        END;
        FOR turn IN 1..60 LOOP
            CONTINUE WHEN turn % 7 = 0;
            sums[1 + turn % 16] := sums[1 + turn % 16] + turn * paid.holder;
        END LOOP;
    END LOOP;
END $$;
DROP FUNCTION guard, record CASCADE;

WITH RECURSIVE chain (id, depth) AS (SELECT id, 0 FROM holder UNION ALL SELECT h.id, depth + 1 FROM chain JOIN holder h ON h.id = chain.id / 2)
    SELECT max(depth) FROM chain;
WITH RECURSIVE plan (month, debt) AS (SELECT 0, 1e6 UNION ALL SELECT month + 1, round(debt * 0.9999, 2) FROM plan WHERE month < :rows / 3)
    SELECT min(debt) FROM plan;
