-- The composite types, casts and operators.
CREATE TYPE geometry_dump AS (path integer[], geom geometry);
CREATE TYPE valid_detail AS (valid boolean, reason varchar, location geometry);

CREATE FUNCTION geometry_in(cstring) RETURNS geometry IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::@extschema@.geometry $$;
CREATE FUNCTION geometry_out(geometry) RETURNS cstring IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::pg_catalog.cstring $$;
CREATE FUNCTION geography_in(cstring) RETURNS geography IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::@extschema@.geography $$;
CREATE FUNCTION geography_out(geography) RETURNS cstring IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::pg_catalog.cstring $$;
CREATE FUNCTION box2d_in(cstring) RETURNS box2d IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::@extschema@.box2d $$;
CREATE FUNCTION box2d_out(box2d) RETURNS cstring IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::pg_catalog.cstring $$;
CREATE FUNCTION box3d_in(cstring) RETURNS box3d IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::@extschema@.box3d $$;
CREATE FUNCTION box3d_out(box3d) RETURNS cstring IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::pg_catalog.cstring $$;
CREATE FUNCTION spheroid_in(cstring) RETURNS spheroid IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::@extschema@.spheroid $$;
CREATE FUNCTION spheroid_out(spheroid) RETURNS cstring IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::pg_catalog.cstring $$;

CREATE FUNCTION geometry(point) RETURNS geometry IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."postgis.of_vertices.ti"($1::pg_catalog.text, 0) $$;
CREATE FUNCTION point(geometry) RETURNS point IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."postgis.vertices.gi"($1, 0)::pg_catalog.point $$;
CREATE FUNCTION geometry(path) RETURNS geometry IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."postgis.of_vertices.ti"($1::pg_catalog.text, 1) $$;
CREATE FUNCTION path(geometry) RETURNS path IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."postgis.vertices.gi"($1, 1)::pg_catalog.path $$;
CREATE FUNCTION geometry(polygon) RETURNS geometry IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."postgis.of_vertices.ti"($1::pg_catalog.text, 2) $$;
CREATE FUNCTION polygon(geometry) RETURNS polygon IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."postgis.vertices.gi"($1, 2)::pg_catalog.polygon $$;
CREATE FUNCTION "json"(geometry) RETURNS json IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."postgis.json.g"($1)::pg_catalog.json $$;
CREATE FUNCTION "jsonb"(geometry) RETURNS jsonb IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."postgis.json.g"($1)::pg_catalog.jsonb $$;
CREATE FUNCTION box(box3d) RETURNS box IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.box(pg_catalog.point(pg_catalog."postgis.st_xmin.c"($1), pg_catalog."postgis.st_ymin.c"($1)),
    pg_catalog.point(pg_catalog."postgis.st_xmax.c"($1), pg_catalog."postgis.st_ymax.c"($1))) $$;
CREATE FUNCTION box(geometry) RETURNS box IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.box(@extschema@.box3d($1)) $$;

CREATE CAST (geometry AS box2d) WITH FUNCTION @extschema@.box2d(geometry) AS IMPLICIT;
CREATE CAST (geometry AS box3d) WITH FUNCTION @extschema@.box3d(geometry) AS IMPLICIT;
CREATE CAST (geometry AS text) WITH FUNCTION @extschema@.text(geometry) AS IMPLICIT;
CREATE CAST (geometry AS bytea) WITH FUNCTION @extschema@.bytea(geometry) AS IMPLICIT;
CREATE CAST (box2d AS geometry) WITH FUNCTION @extschema@.geometry(box2d) AS IMPLICIT;
CREATE CAST (box3d AS geometry) WITH FUNCTION @extschema@.geometry(box3d) AS IMPLICIT;
CREATE CAST (text AS geometry) WITH FUNCTION @extschema@.geometry(text) AS IMPLICIT;
CREATE CAST (bytea AS geometry) WITH FUNCTION @extschema@.geometry(bytea) AS IMPLICIT;
CREATE CAST (box3d AS box2d) WITH FUNCTION @extschema@.box2d(box3d) AS IMPLICIT;
CREATE CAST (box2d AS box3d) WITH FUNCTION @extschema@.box3d(box2d) AS IMPLICIT;
CREATE CAST (box3d AS box) WITH FUNCTION @extschema@.box(box3d) AS IMPLICIT;
CREATE CAST (geometry AS geography) WITH FUNCTION @extschema@.geography(geometry) AS IMPLICIT;
CREATE CAST (bytea AS geography) WITH FUNCTION @extschema@.geography(bytea) AS IMPLICIT;
CREATE CAST (geography AS bytea) WITH FUNCTION @extschema@.bytea(geography) AS IMPLICIT;
CREATE CAST (geometry AS box) WITH FUNCTION @extschema@.box(geometry) AS ASSIGNMENT;
CREATE CAST (geography AS geometry) WITH FUNCTION @extschema@.geometry(geography);
CREATE CAST (geometry AS json) WITH FUNCTION @extschema@.json(geometry);
CREATE CAST (geometry AS jsonb) WITH FUNCTION @extschema@.jsonb(geometry);
CREATE CAST (point AS geometry) WITH FUNCTION @extschema@.geometry(point);
CREATE CAST (geometry AS point) WITH FUNCTION @extschema@.point(geometry);
CREATE CAST (path AS geometry) WITH FUNCTION @extschema@.geometry(path);
CREATE CAST (geometry AS path) WITH FUNCTION @extschema@.path(geometry);
CREATE CAST (polygon AS geometry) WITH FUNCTION @extschema@.geometry(polygon);
CREATE CAST (geometry AS polygon) WITH FUNCTION @extschema@.polygon(geometry);

CREATE OPERATOR && (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_overlaps);
CREATE OPERATOR ~ (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_contains);
CREATE OPERATOR @ (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_within);
CREATE OPERATOR ~= (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_same);
CREATE OPERATOR << (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_left);
CREATE OPERATOR >> (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_right);
CREATE OPERATOR <<| (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_below);
CREATE OPERATOR |>> (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_above);
CREATE OPERATOR &< (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_overleft);
CREATE OPERATOR &> (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_overright);
CREATE OPERATOR &<| (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_overbelow);
CREATE OPERATOR |&> (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_overabove);
CREATE OPERATOR &&& (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_overlaps_nd);
CREATE OPERATOR <-> (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_distance_centroid);
CREATE OPERATOR <#> (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_distance_box);
CREATE OPERATOR && (LEFTARG = geography, RIGHTARG = geography, FUNCTION = geography_overlaps);
CREATE OPERATOR <-> (LEFTARG = geography, RIGHTARG = geography, FUNCTION = geography_distance_knn);

-- The comparisons stand for those of the types, which go by the bytes.
CREATE FUNCTION geometry_eq(geometry, geometry) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.bytea($1) OPERATOR(pg_catalog.=) @extschema@.bytea($2) $$;
CREATE OPERATOR = (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_eq, HASHES, MERGES);
CREATE FUNCTION geometry_lt(geometry, geometry) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.bytea($1) OPERATOR(pg_catalog.<) @extschema@.bytea($2) $$;
CREATE OPERATOR < (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_lt);
CREATE FUNCTION geometry_le(geometry, geometry) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.bytea($1) OPERATOR(pg_catalog.<=) @extschema@.bytea($2) $$;
CREATE OPERATOR <= (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_le);
CREATE FUNCTION geometry_gt(geometry, geometry) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.bytea($1) OPERATOR(pg_catalog.>) @extschema@.bytea($2) $$;
CREATE OPERATOR > (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_gt);
CREATE FUNCTION geometry_ge(geometry, geometry) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.bytea($1) OPERATOR(pg_catalog.>=) @extschema@.bytea($2) $$;
CREATE OPERATOR >= (LEFTARG = geometry, RIGHTARG = geometry, FUNCTION = geometry_ge);
CREATE FUNCTION geography_eq(geography, geography) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.bytea($1) OPERATOR(pg_catalog.=) @extschema@.bytea($2) $$;
CREATE OPERATOR = (LEFTARG = geography, RIGHTARG = geography, FUNCTION = geography_eq, HASHES, MERGES);
CREATE FUNCTION geography_lt(geography, geography) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.bytea($1) OPERATOR(pg_catalog.<) @extschema@.bytea($2) $$;
CREATE OPERATOR < (LEFTARG = geography, RIGHTARG = geography, FUNCTION = geography_lt);
CREATE FUNCTION geography_le(geography, geography) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.bytea($1) OPERATOR(pg_catalog.<=) @extschema@.bytea($2) $$;
CREATE OPERATOR <= (LEFTARG = geography, RIGHTARG = geography, FUNCTION = geography_le);
CREATE FUNCTION geography_gt(geography, geography) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.bytea($1) OPERATOR(pg_catalog.>) @extschema@.bytea($2) $$;
CREATE OPERATOR > (LEFTARG = geography, RIGHTARG = geography, FUNCTION = geography_gt);
CREATE FUNCTION geography_ge(geography, geography) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.bytea($1) OPERATOR(pg_catalog.>=) @extschema@.bytea($2) $$;
CREATE OPERATOR >= (LEFTARG = geography, RIGHTARG = geography, FUNCTION = geography_ge);
