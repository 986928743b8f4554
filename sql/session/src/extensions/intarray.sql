CREATE TYPE query_int;
CREATE FUNCTION bqarr_in(cstring) RETURNS query_int IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::query_int $$;
CREATE FUNCTION bqarr_out(query_int) RETURNS cstring IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT $1::pg_catalog.text::pg_catalog.cstring $$;
CREATE FUNCTION boolop(integer[], query_int) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.matches"($1, $2) $$;
CREATE FUNCTION rboolop(query_int, integer[]) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.matches"($2, $1) $$;
CREATE FUNCTION _int_contains(integer[], integer[]) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.contains"($1, $2) $$;
CREATE FUNCTION _int_contained(integer[], integer[]) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.contains"($2, $1) $$;
CREATE FUNCTION _int_overlap(integer[], integer[]) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.overlap"($1, $2) $$;
CREATE FUNCTION _int_same(integer[], integer[]) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.same"($1, $2) $$;
CREATE FUNCTION _int_different(integer[], integer[]) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT NOT pg_catalog."intarray.same"($1, $2) $$;
CREATE FUNCTION _int_union(integer[], integer[]) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.union"($1, $2) $$;
CREATE FUNCTION _int_inter(integer[], integer[]) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.inter"($1, $2) $$;
CREATE FUNCTION intset(integer) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.intset"($1) $$;
CREATE FUNCTION icount(integer[]) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.icount"($1) $$;
CREATE FUNCTION sort(integer[], text) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.sort"($1, $2) $$;
CREATE FUNCTION sort(integer[]) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.sort"($1) $$;
CREATE FUNCTION sort_asc(integer[]) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.sort"($1) $$;
CREATE FUNCTION sort_desc(integer[]) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.sort"($1, 'desc') $$;
CREATE FUNCTION uniq(integer[]) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.uniq"($1) $$;
CREATE FUNCTION idx(integer[], integer) RETURNS integer IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.idx"($1, $2) $$;
CREATE FUNCTION subarray(integer[], integer, integer) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.subarray"($1, $2, $3) $$;
CREATE FUNCTION subarray(integer[], integer) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.subarray"($1, $2) $$;
CREATE FUNCTION intarray_push_elem(integer[], integer) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.append"($1, $2) $$;
CREATE FUNCTION intarray_push_array(integer[], integer[]) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.append"($1, $2) $$;
CREATE FUNCTION intarray_del_elem(integer[], integer) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.remove"($1, $2) $$;
CREATE FUNCTION intset_union_elem(integer[], integer) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.union"($1, $2) $$;
CREATE FUNCTION intset_subtract(integer[], integer[]) RETURNS integer[] IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."intarray.subtract"($1, $2) $$;

CREATE OPERATOR @@ (LEFTARG = integer[], RIGHTARG = query_int, FUNCTION = boolop);
CREATE OPERATOR ~~ (LEFTARG = query_int, RIGHTARG = integer[], FUNCTION = rboolop, COMMUTATOR = @@);
CREATE OPERATOR && (LEFTARG = integer[], RIGHTARG = integer[], FUNCTION = _int_overlap, COMMUTATOR = &&);
CREATE OPERATOR @> (LEFTARG = integer[], RIGHTARG = integer[], FUNCTION = _int_contains);
CREATE OPERATOR <@ (LEFTARG = integer[], RIGHTARG = integer[], FUNCTION = _int_contained, COMMUTATOR = @>);
CREATE OPERATOR # (RIGHTARG = integer[], FUNCTION = icount);
CREATE OPERATOR # (LEFTARG = integer[], RIGHTARG = integer, FUNCTION = idx);
CREATE OPERATOR + (LEFTARG = integer[], RIGHTARG = integer, FUNCTION = intarray_push_elem);
CREATE OPERATOR + (LEFTARG = integer[], RIGHTARG = integer[], FUNCTION = intarray_push_array, COMMUTATOR = +);
CREATE OPERATOR - (LEFTARG = integer[], RIGHTARG = integer, FUNCTION = intarray_del_elem);
CREATE OPERATOR | (LEFTARG = integer[], RIGHTARG = integer, FUNCTION = intset_union_elem);
CREATE OPERATOR | (LEFTARG = integer[], RIGHTARG = integer[], FUNCTION = _int_union, COMMUTATOR = |);
CREATE OPERATOR - (LEFTARG = integer[], RIGHTARG = integer[], FUNCTION = intset_subtract);
CREATE OPERATOR & (LEFTARG = integer[], RIGHTARG = integer[], FUNCTION = _int_inter, COMMUTATOR = &);
