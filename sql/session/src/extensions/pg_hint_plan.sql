-- The rows are settings of the database: see catalog/schema/src/stored_hint.rs.
CREATE SCHEMA hint_plan;
GRANT USAGE ON SCHEMA hint_plan TO PUBLIC;

CREATE VIEW hint_plan.hints AS
SELECT part[2]::int AS id, ('x' || lpad(part[1], 16, '0'))::bit(64)::bigint AS query_id, part[3] AS application_name, part[4] AS hints
FROM pg_catalog.pg_db_role_setting s
  JOIN pg_catalog.pg_database d ON d.oid = s.setdatabase,
  unnest(s.setconfig) AS setting,
  regexp_matches(setting, '^hint_plan\.q([0-9a-f]+)_[0-9a-f]+=(-?\d+)\t([^\t]*)\t(.*)$') AS part
WHERE d.datname = current_database() AND s.setrole = 0;
GRANT SELECT ON hint_plan.hints TO PUBLIC;

CREATE FUNCTION hint_plan.store() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF TG_OP <> 'INSERT' THEN
    EXECUTE format('ALTER DATABASE %I RESET hint_plan.q%s_%s', current_database(), to_hex(OLD.query_id), md5(OLD.application_name));
  END IF;
  IF TG_OP = 'DELETE' THEN
    RETURN OLD;
  END IF;

  NEW.id := coalesce(NEW.id, (SELECT max(id) + 1 FROM hint_plan.hints), 1);
  NEW.application_name := coalesce(NEW.application_name, '');
  IF NEW.query_id IS NULL OR NEW.hints IS NULL THEN
    RAISE not_null_violation USING MESSAGE = 'query_id and hints must not be null';
  ELSIF NEW.application_name ~ '\t' THEN
    RAISE check_violation USING MESSAGE = 'application_name must not contain a tab';
  ELSIF EXISTS (SELECT FROM hint_plan.hints WHERE query_id = NEW.query_id AND application_name = NEW.application_name) THEN
    RAISE unique_violation USING MESSAGE = format('query %s already has hints for this application', NEW.query_id);
  END IF;

  EXECUTE format('ALTER DATABASE %I SET hint_plan.q%s_%s = %L', current_database(), to_hex(NEW.query_id), md5(NEW.application_name),
    concat_ws(E'\t', NEW.id, NEW.application_name, NEW.hints));
  RETURN NEW;
END $$;

CREATE TRIGGER store INSTEAD OF INSERT OR UPDATE OR DELETE ON hint_plan.hints FOR EACH ROW EXECUTE FUNCTION hint_plan.store();
