SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET transaction_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE SCHEMA "Shop";
ALTER SCHEMA "Shop" OWNER TO shop_owner;
COMMENT ON SCHEMA "Shop" IS 'needs quotes';
CREATE SCHEMA ext;
ALTER SCHEMA ext OWNER TO postgres;
CREATE COLLATION public.caseless (provider = icu, deterministic = false, locale = 'und-u-ks-level2');
ALTER COLLATION public.caseless OWNER TO postgres;
CREATE COLLATION public.plain (provider = builtin, locale = 'C.UTF-8');
ALTER COLLATION public.plain OWNER TO postgres;
CREATE EXTENSION IF NOT EXISTS btree_gist WITH SCHEMA ext;
COMMENT ON EXTENSION btree_gist IS 'support for indexing common datatypes in GiST';
CREATE EXTENSION IF NOT EXISTS citext WITH SCHEMA ext;
COMMENT ON EXTENSION citext IS 'data type for case-insensitive character strings';
CREATE EXTENSION IF NOT EXISTS pg_trgm WITH SCHEMA ext;
COMMENT ON EXTENSION pg_trgm IS 'text similarity measurement and index searching based on trigrams';
CREATE DOMAIN public.code AS text COLLATE pg_catalog."C" CONSTRAINT has_code NOT NULL;
ALTER DOMAIN public.code OWNER TO postgres;
CREATE TYPE public.mood AS ENUM (
    'sad',
    'fine'
);
ALTER TYPE public.mood OWNER TO postgres;
COMMENT ON TYPE public.mood IS 'of a customer';
CREATE TYPE public.pair AS (
	a integer,
	b text
);
ALTER TYPE public.pair OWNER TO postgres;
CREATE DOMAIN public.price AS numeric(10,2) NOT NULL DEFAULT 0
	CONSTRAINT price_check CHECK ((VALUE >= (0)::numeric));
ALTER DOMAIN public.price OWNER TO postgres;
COMMENT ON CONSTRAINT price_check ON DOMAIN public.price IS 'no gifts';
CREATE TYPE public.span AS RANGE (
    subtype = double precision,
    multirange_type_name = public.span_multirange
);
ALTER TYPE public.span OWNER TO postgres;
CREATE FUNCTION public.first_of(public.pair) RETURNS integer
    LANGUAGE sql IMMUTABLE
    AS $_$SELECT $1.a$_$;
ALTER FUNCTION public.first_of(public.pair) OWNER TO postgres;
CREATE CAST (public.pair AS integer) WITH FUNCTION public.first_of(public.pair);
CREATE FUNCTION public.add(a integer, b integer DEFAULT 1) RETURNS integer
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
    RETURN (a + b);
ALTER FUNCTION public.add(a integer, b integer) OWNER TO postgres;
CREATE FUNCTION public.greet() RETURNS event_trigger
    LANGUAGE plpgsql
    AS $$BEGIN END$$;
ALTER FUNCTION public.greet() OWNER TO postgres;
CREATE FUNCTION public.keep() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO ''
    AS $$BEGIN RETURN NEW; END$$;
ALTER FUNCTION public.keep() OWNER TO postgres;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE public.animal (
    name text NOT NULL,
    legs integer,
    age integer NOT NULL NO INHERIT,
    CONSTRAINT animal_legs_check CHECK ((legs >= 0))
);
ALTER TABLE public.animal OWNER TO postgres;
CREATE TABLE public.couple OF public.pair (
    a NOT NULL
);
ALTER TABLE ONLY public.couple REPLICA IDENTITY FULL;
ALTER TABLE public.couple OWNER TO postgres;
CREATE PROCEDURE public.pair_up()
    LANGUAGE sql
    BEGIN ATOMIC
 MERGE INTO public.couple c
    USING public.animal x
    ON (c.a = x.legs)
    WHEN NOT MATCHED BY TARGET
     THEN INSERT (a, b)
      VALUES (x.legs, x.name)
    WHEN NOT MATCHED BY SOURCE
     THEN DELETE;
END;
ALTER PROCEDURE public.pair_up() OWNER TO postgres;
CREATE TABLE public.room (
    id integer NOT NULL,
    during daterange NOT NULL,
    rate integer
);
ALTER TABLE public.room OWNER TO postgres;
CREATE FUNCTION public.raise_rates() RETURNS SETOF integer
    LANGUAGE sql
    BEGIN ATOMIC
 UPDATE public.room SET rate = (room.rate + 1)
   RETURNING (new.rate - old.rate) AS step;
END;
ALTER FUNCTION public.raise_rates() OWNER TO postgres;
CREATE TABLE public.customer (
    id integer NOT NULL,
    token uuid DEFAULT uuidv7() NOT NULL,
    name text CONSTRAINT has_name NOT NULL COLLATE public.caseless,
    mail ext.citext,
    town text COLLATE pg_catalog.pg_c_utf8,
    note text COLLATE pg_catalog.unicode,
    mood public.mood DEFAULT 'fine'::public.mood,
    tags text[],
    doc jsonb,
    patience interval DEFAULT 'infinity'::interval,
    CONSTRAINT customer_doc_check CHECK ((doc IS JSON OBJECT))
)
WITH (fillfactor='80');
ALTER TABLE ONLY public.customer ALTER COLUMN town SET STATISTICS 50;
ALTER TABLE ONLY public.customer ALTER COLUMN town SET STORAGE EXTERNAL;
ALTER TABLE ONLY public.customer ALTER COLUMN tags SET (n_distinct=5);
ALTER TABLE public.customer OWNER TO postgres;
COMMENT ON TABLE public.customer IS 'who buys';
COMMENT ON COLUMN public.customer.name IS 'in any case';
COMMENT ON CONSTRAINT has_name ON public.customer IS 'no strangers';
CREATE FUNCTION public.towns(VARIADIC ids integer[]) RETURNS TABLE(town text)
    LANGUAGE sql STABLE
    BEGIN ATOMIC
 SELECT c.town
    FROM public.customer c
   WHERE (c.id = ANY (towns.ids));
END;
ALTER FUNCTION public.towns(VARIADIC ids integer[]) OWNER TO postgres;
CREATE AGGREGATE public.total(integer) (
    SFUNC = public.add,
    STYPE = integer,
    INITCOND = '0'
);
ALTER AGGREGATE public.total(integer) OWNER TO postgres;
CREATE OPERATOR public.#+ (
    FUNCTION = public.add,
    LEFTARG = integer,
    RIGHTARG = integer
);
ALTER OPERATOR public.#+ (integer, integer) OWNER TO postgres;
CREATE TEXT SEARCH DICTIONARY public.words (
    TEMPLATE = pg_catalog.simple,
    stopwords = 'english' );
ALTER TEXT SEARCH DICTIONARY public.words OWNER TO postgres;
CREATE TEXT SEARCH CONFIGURATION public.finder (
    PARSER = pg_catalog."default" );
ALTER TEXT SEARCH CONFIGURATION public.finder
    ADD MAPPING FOR asciiword WITH public.words;
ALTER TEXT SEARCH CONFIGURATION public.finder OWNER TO postgres;
CREATE TABLE "Shop".item (
    id bigint NOT NULL,
    customer integer,
    seller integer,
    price public.price,
    count integer,
    total numeric GENERATED ALWAYS AS (((price)::numeric * (count)::numeric)) STORED,
    twice integer GENERATED ALWAYS AS ((count * 2)),
    lot integer DEFAULT random(1, 6)
);
ALTER TABLE "Shop".item OWNER TO shop_owner;
CREATE SEQUENCE "Shop".item_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE "Shop".item_id_seq OWNER TO shop_owner;
ALTER SEQUENCE "Shop".item_id_seq OWNED BY "Shop".item.id;
CREATE TABLE public.bird (
    NOT NULL legs,
    wings public.span
)
INHERITS (public.animal);
ALTER TABLE public.bird OWNER TO postgres;
ALTER TABLE public.customer ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.customer_id_seq
    START WITH 10
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE VIEW public.docs AS
 SELECT JSON_OBJECT('id' : customer.id ABSENT ON NULL RETURNING json) AS "json_object",
    JSON_QUERY(customer.doc, '$."pets"' RETURNING jsonb WITH UNCONDITIONAL WRAPPER KEEP QUOTES) AS "json_query",
    JSON_EXISTS(customer.doc, '$."age"') AS "json_exists",
    j.n,
    j.pet
   FROM public.customer,
    LATERAL JSON_TABLE(
            customer.doc, '$."pets"[*]' AS json_table_path_0
            COLUMNS (
                n FOR ORDINALITY,
                pet text PATH '$'
            )
        ) j;
ALTER VIEW public.docs OWNER TO postgres;
CREATE TABLE public.event (
    id bigint NOT NULL,
    day date NOT NULL,
    customer integer
)
PARTITION BY RANGE (day);
ALTER TABLE public.event OWNER TO postgres;
ALTER TABLE public.event ALTER COLUMN id ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME public.event_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.event_new (
    id bigint CONSTRAINT event_id_not_null NOT NULL,
    day date CONSTRAINT event_day_not_null NOT NULL,
    customer integer
);
ALTER TABLE public.event_new OWNER TO postgres;
CREATE TABLE public.event_old (
    id bigint CONSTRAINT event_id_not_null NOT NULL,
    day date CONSTRAINT event_day_not_null NOT NULL,
    customer integer
);
ALTER TABLE public.event_old OWNER TO postgres;
CREATE VIEW public.happy WITH (security_invoker='true') AS
 SELECT id,
    town
   FROM public.customer
  WHERE (mood = 'fine'::public.mood)
  WITH CASCADED CHECK OPTION;
ALTER VIEW public.happy OWNER TO postgres;
CREATE VIEW public.inner_rows AS
 SELECT legs,
    ('2020-01-01 00:00:00'::timestamp without time zone AT LOCAL) AS at
   FROM ( SELECT animal.legs
           FROM public.animal) unnamed_subquery;
ALTER VIEW public.inner_rows OWNER TO postgres;
CREATE MATERIALIZED VIEW public.legs AS
 SELECT legs,
    count(*) AS count
   FROM public.animal
  GROUP BY legs
  WITH NO DATA;
ALTER MATERIALIZED VIEW public.legs OWNER TO postgres;
CREATE VIEW public.scans AS
 SELECT relname,
    seq_scan
   FROM pg_stat_user_tables
  WHERE false;
ALTER VIEW public.scans OWNER TO postgres;
CREATE UNLOGGED TABLE public.scratch (
    id integer NOT NULL
);
ALTER TABLE public.scratch OWNER TO postgres;
CREATE UNLOGGED SEQUENCE public.scratch_id_seq
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.scratch_id_seq OWNER TO postgres;
ALTER SEQUENCE public.scratch_id_seq OWNED BY public.scratch.id;
CREATE VIEW public.spent AS
 SELECT c.id,
    sum(i.total) AS sum,
    any_value(i.lot) AS any_value,
    rank() OVER (ORDER BY c.id) AS rank
   FROM (public.customer c
     LEFT JOIN "Shop".item i ON ((i.customer = c.id)))
  GROUP BY c.id;
ALTER VIEW public.spent OWNER TO postgres;
CREATE TABLE public.stay (
    id integer NOT NULL,
    room integer,
    during daterange
);
ALTER TABLE public.stay OWNER TO postgres;
CREATE SEQUENCE public.ticket
    AS integer
    START WITH 5
    INCREMENT BY 2
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
    CYCLE;
ALTER SEQUENCE public.ticket OWNER TO postgres;
CREATE TABLE public.visit (
    id integer NOT NULL,
    day date NOT NULL
)
PARTITION BY RANGE (day);
ALTER TABLE public.visit OWNER TO postgres;
CREATE TABLE public.visit_new (
    id integer CONSTRAINT visit_id_not_null NOT NULL,
    day date CONSTRAINT visit_day_not_null NOT NULL
)
PARTITION BY HASH (id);
ALTER TABLE public.visit_new OWNER TO postgres;
CREATE TABLE public.visit_all (
    id integer CONSTRAINT visit_id_not_null NOT NULL,
    day date CONSTRAINT visit_day_not_null NOT NULL
);
ALTER TABLE public.visit_all OWNER TO postgres;
ALTER TABLE ONLY public.event ATTACH PARTITION public.event_new DEFAULT;
ALTER TABLE ONLY public.event ATTACH PARTITION public.event_old FOR VALUES FROM (MINVALUE) TO ('2020-01-01');
ALTER TABLE ONLY public.visit_new ATTACH PARTITION public.visit_all FOR VALUES WITH (modulus 1, remainder 0);
ALTER TABLE ONLY public.visit ATTACH PARTITION public.visit_new FOR VALUES FROM ('2020-01-01') TO (MAXVALUE);
ALTER TABLE ONLY "Shop".item ALTER COLUMN id SET DEFAULT nextval('"Shop".item_id_seq'::regclass);
ALTER TABLE ONLY public.scratch ALTER COLUMN id SET DEFAULT nextval('public.scratch_id_seq'::regclass);
COPY "Shop".item (id, customer, seller, price, count, lot) FROM stdin;
1	10	99	1.50	2000	\N
\.
COPY public.animal (name, legs, age) FROM stdin;
\.
COPY public.bird (name, legs, age, wings) FROM stdin;
owl	2	\N	[1,2)
\.
COPY public.couple (a, b) FROM stdin;
\.
COPY public.customer (id, token, name, mail, town, note, mood, tags, doc, patience) FROM stdin;
10	00000000-0000-7000-8000-000000000001	Ann	A@b	Ulm	\N	fine	{a,b}	{"age": 3, "pets": ["cat"]}	infinity
\.
COPY public.event_new (id, day, customer) FROM stdin;
2	2021-01-01	\N
\.
COPY public.event_old (id, day, customer) FROM stdin;
1	2019-01-01	10
\.
COPY public.room (id, during, rate) FROM stdin;
1	[2020-01-01,2021-01-01)	5
1	[2021-01-01,2022-01-01)	6
\.
COPY public.scratch (id) FROM stdin;
\.
COPY public.stay (id, room, during) FROM stdin;
1	1	[2020-12-01,2021-02-01)
\.
COPY public.visit_all (id, day) FROM stdin;
\.
SELECT pg_catalog.setval('"Shop".item_id_seq', 1, true);
SELECT pg_catalog.setval('public.customer_id_seq', 10, true);
SELECT pg_catalog.setval('public.event_id_seq', 2, true);
SELECT pg_catalog.setval('public.scratch_id_seq', 1, false);
SELECT pg_catalog.setval('public.ticket', 5, false);
SELECT pg_catalog.lo_create('70001');
ALTER LARGE OBJECT 70001 OWNER TO postgres;
SELECT pg_catalog.lo_create('70002');
ALTER LARGE OBJECT 70002 OWNER TO postgres;
BEGIN;
SELECT pg_catalog.lo_open('70001', 131072);
SELECT pg_catalog.lowrite(0, '\x616263');
SELECT pg_catalog.lo_close(0);
COMMIT;
BEGIN;
SELECT pg_catalog.lo_open('70002', 131072);
SELECT pg_catalog.lowrite(0, '\x6465');
SELECT pg_catalog.lo_close(0);
COMMIT;
ALTER TABLE "Shop".item
    ADD CONSTRAINT item_count_check CHECK ((count < 1000)) NOT ENFORCED;
ALTER TABLE "Shop".item
    ADD CONSTRAINT item_lot_not_null NOT NULL lot NOT VALID;
ALTER TABLE ONLY "Shop".item
    ADD CONSTRAINT item_pkey PRIMARY KEY (id);
ALTER TABLE "Shop".item CLUSTER ON item_pkey;
ALTER TABLE "Shop".item
    ADD CONSTRAINT item_price_check CHECK (((price)::numeric > (2)::numeric)) NOT VALID;
ALTER TABLE ONLY public.customer
    ADD CONSTRAINT customer_mail_key UNIQUE NULLS NOT DISTINCT (mail);
ALTER TABLE ONLY public.customer
    ADD CONSTRAINT customer_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.event
    ADD CONSTRAINT event_pkey PRIMARY KEY (id, day);
ALTER TABLE ONLY public.event_new
    ADD CONSTRAINT event_new_pkey PRIMARY KEY (id, day);
ALTER TABLE ONLY public.event_old
    ADD CONSTRAINT event_old_pkey PRIMARY KEY (id, day);
ALTER TABLE ONLY public.room
    ADD CONSTRAINT room_pkey PRIMARY KEY (id, during WITHOUT OVERLAPS);
ALTER TABLE ONLY public.stay
    ADD CONSTRAINT stay_id_key UNIQUE (id);
ALTER TABLE ONLY public.stay REPLICA IDENTITY USING INDEX stay_id_key;
ALTER TABLE ONLY public.stay
    ADD CONSTRAINT stay_room_during_excl EXCLUDE USING gist (room WITH =, during WITH &&);
ALTER TABLE ONLY public.visit
    ADD CONSTRAINT visit_pkey PRIMARY KEY (id, day);
ALTER TABLE ONLY public.visit_new
    ADD CONSTRAINT visit_new_pkey PRIMARY KEY (id, day);
ALTER TABLE ONLY public.visit_all
    ADD CONSTRAINT visit_all_pkey PRIMARY KEY (id, day);
CREATE INDEX customer_age ON public.customer USING btree (JSON_VALUE(doc, '$."age"' RETURNING integer));
CREATE INDEX customer_doc_idx ON public.customer USING gin (doc jsonb_path_ops);
CREATE INDEX customer_note_idx ON public.customer USING gin (note ext.gin_trgm_ops);
CREATE INDEX customer_token_idx ON public.customer USING hash (token);
CREATE INDEX customer_town ON public.customer USING btree (lower(town) DESC NULLS LAST) INCLUDE (mood) WHERE (mood = 'fine'::public.mood);
CREATE INDEX event_customer_idx ON ONLY public.event USING btree (customer);
CREATE INDEX event_new_customer_idx ON public.event_new USING btree (customer);
CREATE INDEX event_old_customer_idx ON public.event_old USING btree (customer);
CREATE UNIQUE INDEX legs_legs_idx ON public.legs USING btree (legs);
ALTER INDEX public.event_customer_idx ATTACH PARTITION public.event_new_customer_idx;
ALTER INDEX public.event_pkey ATTACH PARTITION public.event_new_pkey;
ALTER INDEX public.event_customer_idx ATTACH PARTITION public.event_old_customer_idx;
ALTER INDEX public.event_pkey ATTACH PARTITION public.event_old_pkey;
ALTER INDEX public.visit_new_pkey ATTACH PARTITION public.visit_all_pkey;
ALTER INDEX public.visit_pkey ATTACH PARTITION public.visit_new_pkey;
CREATE STATISTICS public.customer_town_mood_stat ON town, mood FROM public.customer;
ALTER STATISTICS public.customer_town_mood_stat OWNER TO postgres;
CREATE STATISTICS public.fine (ndistinct) ON id, mood FROM public.customer;
ALTER STATISTICS public.fine SET STATISTICS 20;
ALTER STATISTICS public.fine OWNER TO postgres;
CREATE RULE quiet AS
    ON DELETE TO public.spent DO INSTEAD  DELETE FROM public.customer
  WHERE (customer.id = old.id);
CREATE TRIGGER kept BEFORE UPDATE OF town ON public.customer FOR EACH ROW WHEN ((new.id > 0)) EXECUTE FUNCTION public.keep('x');
CREATE TRIGGER kept AFTER INSERT ON public.event FOR EACH ROW EXECUTE FUNCTION public.keep();
ALTER TABLE ONLY "Shop".item
    ADD CONSTRAINT item_customer_fkey FOREIGN KEY (customer) REFERENCES public.customer(id) ON DELETE SET NULL DEFERRABLE;
ALTER TABLE ONLY "Shop".item
    ADD CONSTRAINT item_seller_fkey FOREIGN KEY (seller) REFERENCES public.customer(id) NOT ENFORCED;
ALTER TABLE public.event
    ADD CONSTRAINT event_customer_fkey FOREIGN KEY (customer) REFERENCES public.customer(id) NOT VALID;
ALTER TABLE ONLY public.stay
    ADD CONSTRAINT stay_room_during_fkey FOREIGN KEY (room, PERIOD during) REFERENCES public.room(id, PERIOD during);
CREATE POLICY own ON public.stay FOR SELECT TO shop_reader USING ((room IN ( SELECT room.id
   FROM public.room)));
ALTER TABLE public.stay ENABLE ROW LEVEL SECURITY;
CREATE PUBLICATION items WITH (publish = 'insert, update, delete, truncate', publish_generated_columns = stored);
ALTER PUBLICATION items OWNER TO postgres;
CREATE PUBLICATION towns WITH (publish = 'insert');
ALTER PUBLICATION towns OWNER TO postgres;
ALTER PUBLICATION towns ADD TABLE ONLY public.customer (id, town) WHERE ((id > 1));
ALTER PUBLICATION items ADD TABLES IN SCHEMA "Shop";
GRANT USAGE ON SCHEMA "Shop" TO shop_reader;
REVOKE ALL ON FUNCTION public.keep() FROM PUBLIC;
GRANT ALL ON TABLE public.room TO shop_clerk;
GRANT SELECT,MAINTAIN ON TABLE public.customer TO shop_reader;
GRANT UPDATE(town) ON TABLE public.customer TO shop_clerk WITH GRANT OPTION;
REVOKE ALL ON TABLE "Shop".item FROM shop_owner;
GRANT SELECT,INSERT,REFERENCES,DELETE,TRIGGER,UPDATE ON TABLE "Shop".item TO shop_owner;
GRANT USAGE ON SEQUENCE public.ticket TO shop_clerk;
GRANT SELECT ON LARGE OBJECT 70002 TO shop_reader;
ALTER DEFAULT PRIVILEGES FOR ROLE shop_owner GRANT SELECT ON LARGE OBJECTS TO shop_reader;
ALTER DEFAULT PRIVILEGES FOR ROLE shop_owner GRANT SELECT,MAINTAIN ON TABLES TO shop_reader;
CREATE EVENT TRIGGER farewell ON sql_drop
         WHEN TAG IN ('DROP RULE')
   EXECUTE FUNCTION public.greet();
ALTER EVENT TRIGGER farewell OWNER TO postgres;
CREATE EVENT TRIGGER greeting ON login
   EXECUTE FUNCTION public.greet();
ALTER EVENT TRIGGER greeting OWNER TO postgres;
REFRESH MATERIALIZED VIEW public.legs;
