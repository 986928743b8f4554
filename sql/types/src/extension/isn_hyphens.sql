-- Asks a PostgreSQL with the extension isn where it puts hyphens: psql -qAt -f isn_hyphens.sql > isn_hyphens.txt
-- A line is the first number, without its check digit, that has its hyphens in these places.
CREATE FUNCTION pg_temp.shown(prefix text, fill text) RETURNS text
RETURN left((rpad(prefix, 12, fill) || '?')::ean13::text, -2);
CREATE FUNCTION pg_temp.shape(shown text) RETURNS text RETURN translate(shown, '123456789', '000000000');

WITH RECURSIVE prefixes (prefix) AS (
  VALUES ('')
  UNION ALL
  SELECT prefix || digit FROM (
    SELECT prefix FROM prefixes
    WHERE length(prefix) < CASE WHEN prefix ~ '^97[89]' THEN 8 ELSE 4 END
      OR (SELECT count(DISTINCT pg_temp.shape(pg_temp.shown(prefix, fill::text))) FROM generate_series(0, 9) fill) > 1
    OFFSET 0) mixed, generate_series(0, 9) digit
), numbers AS (
  SELECT prefix, shown, lag(shown) OVER (ORDER BY prefix COLLATE "C") AS previous FROM prefixes, pg_temp.shown(prefix, '0') shown
)
SELECT shown FROM numbers WHERE pg_temp.shape(shown) IS DISTINCT FROM pg_temp.shape(previous) ORDER BY prefix COLLATE "C";
