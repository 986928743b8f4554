-- Places on a round earth, as points in space.
CREATE FUNCTION earth() RETURNS double precision IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT 6378168::float8 $$;
CREATE DOMAIN earth AS cube
  CONSTRAINT not_point CHECK (pg_catalog."cube.is_point"(VALUE))
  CONSTRAINT not_3d CHECK (pg_catalog."cube.dim"(VALUE) <= 3)
  CONSTRAINT on_surface CHECK (abs(pg_catalog."cube.distance"(VALUE, '(0)') / 6378168 - 1) < 1e-6);

CREATE FUNCTION sec_to_gc(double precision) RETURNS double precision IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT 2 * 6378168 * asin(least(greatest($1, 0) / (2 * 6378168), 1)) $$;
CREATE FUNCTION gc_to_sec(double precision) RETURNS double precision IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT 2 * 6378168 * sin(least(greatest($1, 0), pi() * 6378168) / (2 * 6378168)) $$;
CREATE FUNCTION ll_to_earth(double precision, double precision) RETURNS earth IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."cube.corners"(
  ARRAY[6378168 * cos(radians($1)) * cos(radians($2)), 6378168 * cos(radians($1)) * sin(radians($2)), 6378168 * sin(radians($1))],
  ARRAY[6378168 * cos(radians($1)) * cos(radians($2)), 6378168 * cos(radians($1)) * sin(radians($2)), 6378168 * sin(radians($1))]) $$;
CREATE FUNCTION latitude(earth) RETURNS double precision IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT degrees(asin(greatest(-1, least(1, pg_catalog."cube.ll_coord"($1, 3) / 6378168)))) $$;
CREATE FUNCTION longitude(earth) RETURNS double precision IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT degrees(atan2(pg_catalog."cube.ll_coord"($1, 2), pg_catalog."cube.ll_coord"($1, 1))) $$;
CREATE FUNCTION earth_distance(earth, earth) RETURNS double precision IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT 2 * 6378168 * asin(least(greatest(pg_catalog."cube.distance"($1, $2), 0) / (2 * 6378168), 1)) $$;
CREATE FUNCTION earth_box(earth, double precision) RETURNS cube IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."cube.enlarge"($1, 2 * 6378168 * sin(least(greatest($2, 0), pi() * 6378168) / (2 * 6378168)), 3) $$;

-- In miles, between points of longitude and latitude.
CREATE FUNCTION geo_distance(point, point) RETURNS double precision IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT 2 * 3958.747716 * asin(least(1, sqrt(sin(abs(radians($1[1]) - radians($2[1])) / 2) ^ 2
  + cos(radians($1[1])) * cos(radians($2[1])) * sin(abs(radians($1[0]) - radians($2[0])) / 2) ^ 2))) $$;
CREATE OPERATOR <@> (LEFTARG = point, RIGHTARG = point, FUNCTION = geo_distance);
