-- Each script begins with this: a database of a role that is no superuser, and a way to read the slot "s".
\set ECHO none
\set SHOW_CONTEXT never
\c postgres reader
CREATE DATABASE :script;
\c :script

-- Ids, positions and times differ from run to run. Each gives way to a word that says what it equals.
CREATE FUNCTION peek(VARIADIC options text[] DEFAULT '{}') RETURNS SETOF text LANGUAGE sql AS $$
    SELECT regexp_replace(regexp_replace(regexp_replace(regexp_replace(
        replace(data, '"' || lsn || '"', '"<own lsn>"'),
        '(^BEGIN |^COMMIT |"xid": ?)' || xid || '\M', '\1<own xid>'),
        '"[0-9A-F]+/[0-9A-F]+"', '"<lsn>"', 'g'),
        '\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(\.\d+)?\+09', '<time>'),
        '\m(1[6-9]|[2-9]\d)\d{3}\M', '<oid>', 'g')
    FROM pg_logical_slot_peek_changes('s', NULL, NULL, VARIADIC options)
$$;
CREATE PROCEDURE consume() LANGUAGE sql AS $$ SELECT count(*) FROM pg_logical_slot_get_changes('s', NULL, NULL) $$;
ALTER DATABASE :script SET timezone = 'Asia/Tokyo';
\c
\set ECHO all
