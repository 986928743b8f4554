-- Functions that are more than a wrapper of one native function.
CREATE FUNCTION st_dump(geometry) RETURNS SETOF geometry_dump IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT * FROM pg_catalog."postgis.st_dump.g"($1) $$;
CREATE FUNCTION st_dumppoints(geometry) RETURNS SETOF geometry_dump IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT * FROM pg_catalog."postgis.st_dumppoints.g"($1) $$;
CREATE FUNCTION st_dumpsegments(geometry) RETURNS SETOF geometry_dump IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT * FROM pg_catalog."postgis.st_dumpsegments.g"($1) $$;
CREATE FUNCTION st_dumprings(geometry) RETURNS SETOF geometry_dump IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT * FROM pg_catalog."postgis.st_dumprings.g"($1) $$;
CREATE FUNCTION st_subdivide(geom geometry, maxvertices integer = 256, gridsize float8 = -1) RETURNS SETOF geometry IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT * FROM pg_catalog."postgis.st_subdivide.gif"($1, $2, $3) $$;
CREATE FUNCTION st_isvaliddetail(geom geometry, flags integer = 0) RETURNS valid_detail IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT valid, reason::varchar, location FROM pg_catalog."postgis.st_isvaliddetail.gi"($1, $2) $$;
CREATE FUNCTION st_minimumboundingradius(geometry, OUT center geometry, OUT radius float8) RETURNS record IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT * FROM pg_catalog."postgis.st_minimumboundingradius.g"($1) $$;
CREATE FUNCTION st_geomfromgeojson(json) RETURNS geometry IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."postgis.st_geomfromgeojson.t"($1::pg_catalog.text) $$;
CREATE FUNCTION st_geomfromgeojson(jsonb) RETURNS geometry IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."postgis.st_geomfromgeojson.t"($1::pg_catalog.text) $$;
CREATE FUNCTION st_asgeojson(r record, geom_column text = '', maxdecimaldigits integer = 9, pretty_bool boolean = false)
RETURNS text STABLE STRICT PARALLEL SAFE LANGUAGE plpgsql
AS $$ BEGIN RETURN pg_catalog."postgis.feature.rtil"(r, geom_column, maxdecimaldigits, pretty_bool); END $$;

-- They answer NULL for another kind of shape.
DO $do$
DECLARE
    own record;
BEGIN
    FOR own IN SELECT * FROM (VALUES ('point', 1), ('line', 2), ('linestring', 2), ('poly', 3), ('polygon', 3), ('mpoint', 4),
            ('multipoint', 4), ('mline', 5), ('multiline', 5), ('multilinestring', 5), ('mpoly', 6), ('multipoly', 6),
            ('multipolygon', 6), ('geomcoll', 7)) kind (name, number),
        (VALUES ('text', 'text', 't', '$1'), ('text', 'text, integer', 'ti', '$1, $2'),
            ('wkb', 'bytea', 'y', '$1'), ('wkb', 'bytea, integer', 'yi', '$1, $2')) form (source, types, letters, arguments)
    LOOP
        EXECUTE format('CREATE FUNCTION st_%sfrom%s(%s) RETURNS geometry IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql AS %L',
            own.name, own.source, own.types,
            format('SELECT pg_catalog."postgis.of_kind.gi"(pg_catalog."postgis.st_geomfrom%s.%s"(%s), %s)',
                own.source, own.letters, own.arguments, own.number));
    END LOOP;
END $do$;

-- The release of PostGIS, and of its libraries, whose answers these functions give. Clients choose their queries by them.
CREATE FUNCTION postgis_version() RETURNS text IMMUTABLE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT '3.3 USE_GEOS=1 USE_PROJ=1 USE_STATS=1'::pg_catalog.text $$;
CREATE FUNCTION postgis_lib_version() RETURNS text IMMUTABLE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT '3.3.2'::pg_catalog.text $$;
CREATE FUNCTION postgis_scripts_installed() RETURNS text IMMUTABLE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT '3.3.2'::pg_catalog.text $$;
CREATE FUNCTION postgis_scripts_released() RETURNS text IMMUTABLE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT '3.3.2'::pg_catalog.text $$;
CREATE FUNCTION postgis_geos_version() RETURNS text IMMUTABLE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT '3.11.1-CAPI-1.17.1'::pg_catalog.text $$;
CREATE FUNCTION postgis_proj_version() RETURNS text IMMUTABLE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT '9.1.1'::pg_catalog.text $$;
CREATE FUNCTION postgis_full_version() RETURNS text IMMUTABLE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT 'POSTGIS="3.3.2" [EXTENSION] PGSQL="150" (compatible implementation of ShardDB)'::pg_catalog.text $$;
