CREATE FUNCTION similarity(text, text) RETURNS real IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pg_trgm.similarity"($1, $2) $$;
CREATE FUNCTION show_trgm(text) RETURNS text[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pg_trgm.show_trgm"($1) $$;
CREATE FUNCTION word_similarity(text, text) RETURNS real IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pg_trgm.word_similarity"($1, $2) $$;
CREATE FUNCTION strict_word_similarity(text, text) RETURNS real IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pg_trgm.strict_word_similarity"($1, $2) $$;

CREATE FUNCTION show_limit() RETURNS real STABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT coalesce(pg_catalog.current_setting('pg_trgm.similarity_threshold', true), '0.3')::real $$;
CREATE FUNCTION set_limit(real) RETURNS real VOLATILE STRICT LANGUAGE sql
AS $$ SELECT pg_catalog.set_config('pg_trgm.similarity_threshold', $1::text, false)::real $$;

CREATE FUNCTION similarity_op(text, text) RETURNS boolean STABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pg_trgm.similarity"($1, $2)
  >= coalesce(pg_catalog.current_setting('pg_trgm.similarity_threshold', true), '0.3')::real $$;
CREATE FUNCTION word_similarity_op(text, text) RETURNS boolean STABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pg_trgm.word_similarity"($1, $2)
  >= coalesce(pg_catalog.current_setting('pg_trgm.word_similarity_threshold', true), '0.6')::real $$;
CREATE FUNCTION word_similarity_commutator_op(text, text) RETURNS boolean STABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pg_trgm.word_similarity"($2, $1)
  >= coalesce(pg_catalog.current_setting('pg_trgm.word_similarity_threshold', true), '0.6')::real $$;
CREATE FUNCTION strict_word_similarity_op(text, text) RETURNS boolean STABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pg_trgm.strict_word_similarity"($1, $2)
  >= coalesce(pg_catalog.current_setting('pg_trgm.strict_word_similarity_threshold', true), '0.5')::real $$;
CREATE FUNCTION strict_word_similarity_commutator_op(text, text) RETURNS boolean STABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pg_trgm.strict_word_similarity"($2, $1)
  >= coalesce(pg_catalog.current_setting('pg_trgm.strict_word_similarity_threshold', true), '0.5')::real $$;

CREATE FUNCTION similarity_dist(text, text) RETURNS real IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT 1::real - pg_catalog."pg_trgm.similarity"($1, $2) $$;
CREATE FUNCTION word_similarity_dist_op(text, text) RETURNS real IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT 1::real - pg_catalog."pg_trgm.word_similarity"($1, $2) $$;
CREATE FUNCTION word_similarity_dist_commutator_op(text, text) RETURNS real IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT 1::real - pg_catalog."pg_trgm.word_similarity"($2, $1) $$;
CREATE FUNCTION strict_word_similarity_dist_op(text, text) RETURNS real IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT 1::real - pg_catalog."pg_trgm.strict_word_similarity"($1, $2) $$;
CREATE FUNCTION strict_word_similarity_dist_commutator_op(text, text) RETURNS real IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT 1::real - pg_catalog."pg_trgm.strict_word_similarity"($2, $1) $$;

CREATE OPERATOR % (LEFTARG = text, RIGHTARG = text, FUNCTION = similarity_op, COMMUTATOR = %);
CREATE OPERATOR <% (LEFTARG = text, RIGHTARG = text, FUNCTION = word_similarity_op);
CREATE OPERATOR %> (LEFTARG = text, RIGHTARG = text, FUNCTION = word_similarity_commutator_op, COMMUTATOR = <%);
CREATE OPERATOR <<% (LEFTARG = text, RIGHTARG = text, FUNCTION = strict_word_similarity_op);
CREATE OPERATOR %>> (LEFTARG = text, RIGHTARG = text, FUNCTION = strict_word_similarity_commutator_op, COMMUTATOR = <<%);
CREATE OPERATOR <-> (LEFTARG = text, RIGHTARG = text, FUNCTION = similarity_dist, COMMUTATOR = <->);
CREATE OPERATOR <<-> (LEFTARG = text, RIGHTARG = text, FUNCTION = word_similarity_dist_op);
CREATE OPERATOR <->> (LEFTARG = text, RIGHTARG = text, FUNCTION = word_similarity_dist_commutator_op, COMMUTATOR = <<->);
CREATE OPERATOR <<<-> (LEFTARG = text, RIGHTARG = text, FUNCTION = strict_word_similarity_dist_op);
CREATE OPERATOR <->>> (LEFTARG = text, RIGHTARG = text, FUNCTION = strict_word_similarity_dist_commutator_op, COMMUTATOR = <<<->);
