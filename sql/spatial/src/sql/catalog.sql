-- The table of coordinate systems, the views of spatial columns, and the functions that use them.
CREATE TABLE spatial_ref_sys (
    srid integer NOT NULL PRIMARY KEY CHECK (srid > 0 AND srid <= 998999),
    auth_name varchar(256),
    auth_srid integer,
    srtext varchar(2048),
    proj4text varchar(2048)
);
INSERT INTO spatial_ref_sys SELECT srid, authority, srid, srtext, proj4text FROM pg_catalog."postgis.systems."();
SELECT pg_catalog.pg_extension_config_dump('spatial_ref_sys', 'WHERE NOT pg_catalog."postgis.is_built_in.i"(srid)');

-- Transformations take the built-in systems from the binary, so another row for one of them would not count.
CREATE FUNCTION _postgis_keep_built_in_systems() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog
AS $$ DECLARE changed integer; BEGIN
    IF EXISTS (SELECT FROM written WHERE "postgis.is_built_in.i"(srid)) THEN
        SELECT min(srid) INTO changed FROM written w JOIN "postgis.systems."() s USING (srid)
        WHERE (w.auth_name, w.auth_srid, w.srtext, w.proj4text) IS DISTINCT FROM (s.authority, srid, s.srtext, s.proj4text);
    END IF;
    IF changed IS NOT NULL THEN
        RAISE feature_not_supported USING MESSAGE = format('the built-in coordinate system %s cannot be changed', changed),
            HINT = 'Insert your definition under an SRID of your own, such as 910001.';
    END IF;
    RETURN NULL;
END $$;
CREATE TRIGGER keep_inserted AFTER INSERT ON spatial_ref_sys REFERENCING NEW TABLE AS written
    FOR EACH STATEMENT EXECUTE FUNCTION _postgis_keep_built_in_systems();
CREATE TRIGGER keep_updated AFTER UPDATE ON spatial_ref_sys REFERENCING NEW TABLE AS written
    FOR EACH STATEMENT EXECUTE FUNCTION _postgis_keep_built_in_systems();

CREATE FUNCTION get_proj4_from_srid(integer) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT proj4text::pg_catalog.text FROM @extschema@.spatial_ref_sys WHERE srid OPERATOR(pg_catalog.=) $1 $$;
CREATE FUNCTION _postgis_definition(integer) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."postgis.definition.itt"($1, pg_catalog.concat(auth_name, ':', auth_srid), proj4text)
    FROM (SELECT) one LEFT JOIN @extschema@.spatial_ref_sys ON srid OPERATOR(pg_catalog.=) $1 $$;
CREATE FUNCTION _postgis_transform_by_table(geometry, integer) RETURNS geometry IMMUTABLE STRICT PARALLEL SAFE LANGUAGE plpgsql
AS $$ BEGIN
    RETURN @extschema@.postgis_transform_geometry($1, @extschema@._postgis_definition(@extschema@.st_srid($1)),
        @extschema@._postgis_definition($2), $2);
END $$;

-- Only a system of a user's own needs the table.
CREATE FUNCTION st_transform(geometry, integer) RETURNS geometry IMMUTABLE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT COALESCE(pg_catalog."postgis.st_transform.gi"($1, $2), @extschema@._postgis_transform_by_table($1, $2)) $$;
CREATE FUNCTION st_transform(geom geometry, to_proj text) RETURNS geometry IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.postgis_transform_geometry($1, @extschema@._postgis_definition(@extschema@.st_srid($1)), $2, 0) $$;
CREATE FUNCTION st_transform(geom geometry, from_proj text, to_proj text) RETURNS geometry IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.postgis_transform_geometry($1, $2, $3, 0) $$;
CREATE FUNCTION st_transform(geom geometry, from_proj text, to_srid integer) RETURNS geometry IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT @extschema@.postgis_transform_geometry($1, $2, @extschema@._postgis_definition($3), $3) $$;

-- A column without a modifier may say the same by constraints, as AddGeometryColumn makes them.
CREATE VIEW geometry_columns AS
SELECT current_database()::varchar(256) AS f_table_catalog, n.nspname AS f_table_schema, c.relname AS f_table_name,
    a.attname AS f_geometry_column,
    COALESCE(postgis_typmod_dims(a.atttypmod), substring(k.checks FROM 'ndims\([^)]*\) = (\d)\)')::integer, 2) AS coord_dimension,
    COALESCE(NULLIF(postgis_typmod_srid(a.atttypmod), 0), substring(k.checks FROM 'srid\([^)]*\) = (\d{1,6})\)')::integer, 0) AS srid,
    regexp_replace(COALESCE(NULLIF(upper(postgis_typmod_type(a.atttypmod)), 'GEOMETRY'),
        substring(k.checks FROM 'geometrytype\([^)]*\) = ''(\w+)'''), 'GEOMETRY'), 'ZM?$', '')::varchar(30) AS type
FROM pg_attribute a
JOIN pg_class c ON c.oid = a.attrelid
JOIN pg_namespace n ON n.oid = c.relnamespace
LEFT JOIN (SELECT conrelid, conkey[1] AS attnum, string_agg(pg_get_constraintdef(oid), ' ') AS checks FROM pg_constraint
    WHERE contype = 'c' AND cardinality(conkey) = 1 GROUP BY 1, 2) k ON k.conrelid = c.oid AND k.attnum = a.attnum
WHERE a.atttypid = 'geometry'::regtype AND NOT a.attisdropped AND c.relkind IN ('r', 'v', 'm', 'f', 'p')
    AND NOT pg_is_other_temp_schema(n.oid) AND has_table_privilege(c.oid, 'SELECT');

CREATE VIEW geography_columns AS
SELECT current_database() AS f_table_catalog, n.nspname AS f_table_schema, c.relname AS f_table_name,
    a.attname AS f_geography_column, postgis_typmod_dims(a.atttypmod) AS coord_dimension,
    postgis_typmod_srid(a.atttypmod) AS srid, postgis_typmod_type(a.atttypmod) AS type
FROM pg_attribute a
JOIN pg_class c ON c.oid = a.attrelid
JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE a.atttypid = 'geography'::regtype AND NOT a.attisdropped AND c.relkind IN ('r', 'v', 'm', 'f', 'p')
    AND NOT pg_is_other_temp_schema(n.oid) AND has_table_privilege(c.oid, 'SELECT');

GRANT SELECT ON spatial_ref_sys, geometry_columns, geography_columns TO PUBLIC;

-- An empty name of a schema stands for the search path.
CREATE FUNCTION _postgis_table(schema_name text, table_name text, OUT id regclass, OUT nspname name, OUT shown text)
STABLE STRICT LANGUAGE plpgsql AS $$ BEGIN
    id := pg_catalog.concat_ws('.', pg_catalog.quote_ident(NULLIF(schema_name, '')), pg_catalog.quote_ident(table_name));
    SELECT n.nspname, pg_catalog.concat(n.nspname, '.', c.relname) INTO nspname, shown
    FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = id;
END $$;

CREATE FUNCTION find_srid(varchar, varchar, varchar) RETURNS integer STABLE STRICT PARALLEL SAFE LANGUAGE plpgsql AS $$
DECLARE
    own integer := (SELECT srid FROM @extschema@.geometry_columns
        WHERE $1::text IN ('', f_table_schema::text) AND f_table_name = $2::text AND f_geometry_column = $3::text LIMIT 1);
BEGIN
    IF own IS NULL THEN
        RAISE 'geometry_columns has no column "%" of table "%"', $3, $2;
    END IF;
    RETURN own;
END $$;

CREATE FUNCTION _postgis_check_srid(integer) RETURNS integer STABLE STRICT LANGUAGE plpgsql AS $$ BEGIN
    IF $1 > 0 AND NOT EXISTS (SELECT FROM @extschema@.spatial_ref_sys WHERE srid = $1) THEN
        RAISE 'spatial_ref_sys has no SRID %', $1;
    END IF;
    RETURN greatest($1, 0);
END $$;

CREATE FUNCTION addgeometrycolumn(catalog_name varchar, schema_name varchar, table_name varchar, column_name varchar,
    new_srid_in integer, new_type varchar, new_dim integer, use_typmod boolean = true) RETURNS text STRICT LANGUAGE plpgsql AS $$
DECLARE
    own record := @extschema@._postgis_table(schema_name, table_name);
    srid integer := @extschema@._postgis_check_srid(new_srid_in);
    is_measured boolean := upper(new_type) LIKE '%M';
    word text := upper(new_type) || CASE WHEN is_measured THEN '' WHEN new_dim = 3 THEN 'Z' WHEN new_dim = 4 THEN 'ZM' ELSE '' END;
BEGIN
    IF new_dim NOT BETWEEN 2 AND 4 OR is_measured AND new_dim <> 3 THEN
        RAISE 'a % cannot have % dimensions', new_type, new_dim;
    END IF;

    IF use_typmod THEN
        EXECUTE format('ALTER TABLE %s ADD %I %s(%L, %s)', own.id, column_name, pg_typeof(NULL::@extschema@.geometry), word, srid);
    ELSE
        EXECUTE format($sql$ALTER TABLE %1$s ADD %2$I @extschema@.geometry,
            ADD CONSTRAINT %3$I CHECK (@extschema@.st_srid(%2$I) = %4$s),
            ADD CONSTRAINT %5$I CHECK (@extschema@.st_ndims(%2$I) = %6$s)$sql$,
            own.id, column_name, 'enforce_srid_' || column_name, srid, 'enforce_dims_' || column_name, new_dim);
        IF upper(new_type) <> 'GEOMETRY' THEN
            EXECUTE format($sql$ALTER TABLE %1$s ADD CONSTRAINT %3$I CHECK (@extschema@.geometrytype(%2$I) = %4$L OR %2$I IS NULL)$sql$,
                own.id, column_name, 'enforce_geotype_' || column_name, upper(new_type));
        END IF;
    END IF;
    RETURN format('%s.%s SRID:%s TYPE:%s DIMS:%s ', own.shown, column_name, srid, new_type, new_dim);
END $$;
CREATE FUNCTION addgeometrycolumn(schema_name varchar, table_name varchar, column_name varchar,
    new_srid integer, new_type varchar, new_dim integer, use_typmod boolean = true) RETURNS text STRICT LANGUAGE sql
AS $$ SELECT @extschema@.addgeometrycolumn(''::varchar, $1, $2, $3, $4, $5, $6, $7) $$;
CREATE FUNCTION addgeometrycolumn(table_name varchar, column_name varchar,
    new_srid integer, new_type varchar, new_dim integer, use_typmod boolean = true) RETURNS text STRICT LANGUAGE sql
AS $$ SELECT @extschema@.addgeometrycolumn(''::varchar, ''::varchar, $1, $2, $3, $4, $5, $6) $$;

CREATE FUNCTION dropgeometrycolumn(catalog_name varchar, schema_name varchar, table_name varchar, column_name varchar)
RETURNS text STRICT LANGUAGE plpgsql AS $$
DECLARE
    own record := @extschema@._postgis_table(schema_name, table_name);
BEGIN
    PERFORM @extschema@.find_srid(own.nspname::varchar, table_name, column_name);
    EXECUTE format('ALTER TABLE %s DROP %I', own.id, column_name);
    RETURN format('%s.%s effectively removed.', own.shown, column_name);
END $$;
CREATE FUNCTION dropgeometrycolumn(schema_name varchar, table_name varchar, column_name varchar) RETURNS text STRICT LANGUAGE sql
AS $$ SELECT @extschema@.dropgeometrycolumn('', $1, $2, $3) $$;
CREATE FUNCTION dropgeometrycolumn(table_name varchar, column_name varchar) RETURNS text STRICT LANGUAGE sql
AS $$ SELECT @extschema@.dropgeometrycolumn('', '', $1, $2) $$;

CREATE FUNCTION dropgeometrytable(catalog_name varchar, schema_name varchar, table_name varchar) RETURNS text STRICT LANGUAGE plpgsql AS $$
DECLARE
    nspname text := COALESCE(NULLIF(schema_name, ''), current_schema());
BEGIN
    EXECUTE format('DROP TABLE IF EXISTS %I.%I', nspname, table_name);
    RETURN format('%s.%s dropped.', nspname, table_name);
END $$;
CREATE FUNCTION dropgeometrytable(schema_name varchar, table_name varchar) RETURNS text STRICT LANGUAGE sql
AS $$ SELECT @extschema@.dropgeometrytable('', $1, $2) $$;
CREATE FUNCTION dropgeometrytable(table_name varchar) RETURNS text STRICT LANGUAGE sql
AS $$ SELECT @extschema@.dropgeometrytable('', '', $1) $$;

CREATE FUNCTION updategeometrysrid(catalogn_name varchar, schema_name varchar, table_name varchar, column_name varchar, new_srid_in integer)
RETURNS text STRICT LANGUAGE plpgsql AS $$
DECLARE
    own record := @extschema@._postgis_table(schema_name, table_name);
    srid integer := @extschema@._postgis_check_srid(new_srid_in);
    typmod integer := (SELECT atttypmod FROM pg_catalog.pg_attribute WHERE attrelid = own.id AND attname = column_name::text);
BEGIN
    PERFORM @extschema@.find_srid(own.nspname::varchar, table_name, column_name);
    IF typmod >= 0 THEN
        EXECUTE format($sql$ALTER TABLE %1$s ALTER %2$I TYPE @extschema@.geometry(%3$s, %4$s) USING @extschema@.st_setsrid(%2$I, %4$s)$sql$,
            own.id, column_name, @extschema@.postgis_typmod_type(typmod), srid);
    ELSE
        EXECUTE format('ALTER TABLE %s DROP CONSTRAINT IF EXISTS %I', own.id, 'enforce_srid_' || column_name);
        EXECUTE format($sql$UPDATE %1$s SET %2$I = @extschema@.st_setsrid(%2$I, %3$s)$sql$, own.id, column_name, srid);
        EXECUTE format($sql$ALTER TABLE %s ADD CONSTRAINT %I CHECK (@extschema@.st_srid(%I) = %s)$sql$,
            own.id, 'enforce_srid_' || column_name, column_name, srid);
    END IF;
    RETURN format('%s.%s SRID changed to %s', own.shown, column_name, srid);
END $$;
CREATE FUNCTION updategeometrysrid(varchar, varchar, varchar, integer) RETURNS text STRICT LANGUAGE sql
AS $$ SELECT @extschema@.updategeometrysrid('', $1, $2, $3, $4) $$;
CREATE FUNCTION updategeometrysrid(varchar, varchar, integer) RETURNS text STRICT LANGUAGE sql
AS $$ SELECT @extschema@.updategeometrysrid('', '', $1, $2, $3) $$;

-- ANALYZE keeps the extent in place of a histogram. Without one, a sample of the table is read.
CREATE FUNCTION st_estimatedextent(text, text, text, boolean) RETURNS box2d STABLE STRICT LANGUAGE plpgsql AS $$
DECLARE
    own record := @extschema@._postgis_table($1, $2);
    bounds text := (SELECT histogram_bounds::text FROM pg_catalog.pg_stats
        WHERE schemaname = own.nspname AND tablename = $2::name AND attname = $3::name AND NOT (inherited AND $4)
        ORDER BY inherited DESC LIMIT 1);
    extent @extschema@.box2d;
BEGIN
    IF bounds IS NOT NULL THEN
        RETURN (SELECT @extschema@.st_extent(shape[1]::@extschema@.geometry) FROM regexp_matches(bounds, '[0-9A-F]+', 'g') shape);
    END IF;

    EXECUTE format($sql$SELECT @extschema@.st_extent(%I::@extschema@.geometry) FROM %s %s %s$sql$,
        $3, CASE WHEN $4 THEN 'ONLY' END, own.id,
        (SELECT format('TABLESAMPLE SYSTEM (%s)', 3e6 / reltuples) FROM pg_catalog.pg_class
            WHERE oid = own.id AND reltuples > 30000 AND relkind IN ('r', 'm', 'p'))) INTO extent;
    RETURN extent;
END $$;
CREATE FUNCTION st_estimatedextent(text, text, text) RETURNS box2d STABLE STRICT LANGUAGE sql
AS $$ SELECT @extschema@.st_estimatedextent($1, $2, $3, false) $$;
CREATE FUNCTION st_estimatedextent(text, text) RETURNS box2d STABLE STRICT LANGUAGE sql
AS $$ SELECT @extschema@.st_estimatedextent('', $1, $2, false) $$;
