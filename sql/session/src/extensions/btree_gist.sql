-- The distance between two values, by which `ORDER BY a <-> 5` finds the nearest rows.
CREATE FUNCTION int2_dist(smallint, smallint) RETURNS smallint IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.abs($1 - $2) $$;
CREATE OPERATOR <-> (LEFTARG = smallint, RIGHTARG = smallint, FUNCTION = int2_dist, COMMUTATOR = <->);
CREATE FUNCTION int4_dist(integer, integer) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.abs($1 - $2) $$;
CREATE OPERATOR <-> (LEFTARG = integer, RIGHTARG = integer, FUNCTION = int4_dist, COMMUTATOR = <->);
CREATE FUNCTION int8_dist(bigint, bigint) RETURNS bigint IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.abs($1 - $2) $$;
CREATE OPERATOR <-> (LEFTARG = bigint, RIGHTARG = bigint, FUNCTION = int8_dist, COMMUTATOR = <->);
CREATE FUNCTION float4_dist(real, real) RETURNS real IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.abs($1 - $2) $$;
CREATE OPERATOR <-> (LEFTARG = real, RIGHTARG = real, FUNCTION = float4_dist, COMMUTATOR = <->);
CREATE FUNCTION float8_dist(double precision, double precision) RETURNS double precision IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.abs($1 - $2) $$;
CREATE OPERATOR <-> (LEFTARG = double precision, RIGHTARG = double precision, FUNCTION = float8_dist, COMMUTATOR = <->);
CREATE FUNCTION cash_dist(money, money) RETURNS money IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT CASE WHEN $1 < $2 THEN $2 - $1 ELSE $1 - $2 END $$;
CREATE OPERATOR <-> (LEFTARG = money, RIGHTARG = money, FUNCTION = cash_dist, COMMUTATOR = <->);
CREATE FUNCTION oid_dist(oid, oid) RETURNS oid IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.abs($1::bigint - $2::bigint)::pg_catalog.oid $$;
CREATE OPERATOR <-> (LEFTARG = oid, RIGHTARG = oid, FUNCTION = oid_dist, COMMUTATOR = <->);
CREATE FUNCTION date_dist(date, date) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT CASE WHEN $1 < $2 THEN $2 - $1 ELSE $1 - $2 END $$;
CREATE OPERATOR <-> (LEFTARG = date, RIGHTARG = date, FUNCTION = date_dist, COMMUTATOR = <->);
CREATE FUNCTION time_dist(time, time) RETURNS interval IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT CASE WHEN $1 < $2 THEN $2 - $1 ELSE $1 - $2 END $$;
CREATE OPERATOR <-> (LEFTARG = time, RIGHTARG = time, FUNCTION = time_dist, COMMUTATOR = <->);
CREATE FUNCTION ts_dist(timestamp, timestamp) RETURNS interval IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT CASE WHEN $1 < $2 THEN $2 - $1 ELSE $1 - $2 END $$;
CREATE OPERATOR <-> (LEFTARG = timestamp, RIGHTARG = timestamp, FUNCTION = ts_dist, COMMUTATOR = <->);
CREATE FUNCTION tstz_dist(timestamptz, timestamptz) RETURNS interval IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT CASE WHEN $1 < $2 THEN $2 - $1 ELSE $1 - $2 END $$;
CREATE OPERATOR <-> (LEFTARG = timestamptz, RIGHTARG = timestamptz, FUNCTION = tstz_dist, COMMUTATOR = <->);
CREATE FUNCTION interval_dist(interval, interval) RETURNS interval IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT CASE WHEN $1 < $2 THEN $2 - $1 ELSE $1 - $2 END $$;
CREATE OPERATOR <-> (LEFTARG = interval, RIGHTARG = interval, FUNCTION = interval_dist, COMMUTATOR = <->);
