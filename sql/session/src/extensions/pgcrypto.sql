CREATE FUNCTION digest(text, text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.digest"(pg_catalog.convert_to($1, 'UTF8'), $2) $$;
CREATE FUNCTION digest(bytea, text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.digest"($1, $2) $$;

CREATE FUNCTION hmac(text, text, text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.hmac"(pg_catalog.convert_to($1, 'UTF8'), pg_catalog.convert_to($2, 'UTF8'), $3) $$;
CREATE FUNCTION hmac(bytea, bytea, text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.hmac"($1, $2, $3) $$;

CREATE FUNCTION gen_random_bytes(integer) RETURNS bytea VOLATILE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.gen_random_bytes"($1) $$;
CREATE FUNCTION gen_random_uuid() RETURNS uuid VOLATILE PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.gen_random_uuid() $$;

CREATE FUNCTION crypt(text, text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.crypt"($1, $2) $$;
CREATE FUNCTION gen_salt(text) RETURNS text VOLATILE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.gen_salt"($1) $$;
CREATE FUNCTION gen_salt(text, integer) RETURNS text VOLATILE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.gen_salt"($1, $2) $$;

CREATE FUNCTION encrypt(bytea, bytea, text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.encrypt"($1, $2, '', $3) $$;
CREATE FUNCTION encrypt_iv(bytea, bytea, bytea, text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.encrypt"($1, $2, $3, $4) $$;
CREATE FUNCTION decrypt(bytea, bytea, text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.decrypt"($1, $2, '', $3) $$;
CREATE FUNCTION decrypt_iv(bytea, bytea, bytea, text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.decrypt"($1, $2, $3, $4) $$;

CREATE FUNCTION pgp_sym_encrypt(text, text) RETURNS bytea VOLATILE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_encrypt"(pg_catalog.convert_to($1, 'UTF8'), pg_catalog.convert_to($2, 'UTF8'), '', true, false) $$;
CREATE FUNCTION pgp_pub_encrypt(text, bytea) RETURNS bytea VOLATILE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_encrypt"(pg_catalog.convert_to($1, 'UTF8'), $2, '', true, true) $$;
CREATE FUNCTION pgp_sym_decrypt(bytea, text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.convert_from(pg_catalog."pgcrypto.pgp_decrypt"($1, pg_catalog.convert_to($2, 'UTF8'), '', true, NULL), 'UTF8') $$;
CREATE FUNCTION pgp_sym_encrypt(text, text, text) RETURNS bytea VOLATILE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_encrypt"(pg_catalog.convert_to($1, 'UTF8'), pg_catalog.convert_to($2, 'UTF8'), $3, true, false) $$;
CREATE FUNCTION pgp_pub_encrypt(text, bytea, text) RETURNS bytea VOLATILE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_encrypt"(pg_catalog.convert_to($1, 'UTF8'), $2, $3, true, true) $$;
CREATE FUNCTION pgp_sym_decrypt(bytea, text, text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.convert_from(pg_catalog."pgcrypto.pgp_decrypt"($1, pg_catalog.convert_to($2, 'UTF8'), $3, true, NULL), 'UTF8') $$;
CREATE FUNCTION pgp_pub_decrypt(bytea, bytea) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.convert_from(pg_catalog."pgcrypto.pgp_decrypt"($1, '', '', true, $2), 'UTF8') $$;
CREATE FUNCTION pgp_pub_decrypt(bytea, bytea, text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.convert_from(pg_catalog."pgcrypto.pgp_decrypt"($1, pg_catalog.convert_to($3, 'UTF8'), '', true, $2), 'UTF8') $$;
CREATE FUNCTION pgp_pub_decrypt(bytea, bytea, text, text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog.convert_from(pg_catalog."pgcrypto.pgp_decrypt"($1, pg_catalog.convert_to($3, 'UTF8'), $4, true, $2), 'UTF8') $$;
CREATE FUNCTION pgp_sym_encrypt_bytea(bytea, text) RETURNS bytea VOLATILE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_encrypt"($1, pg_catalog.convert_to($2, 'UTF8'), '', false, false) $$;
CREATE FUNCTION pgp_pub_encrypt_bytea(bytea, bytea) RETURNS bytea VOLATILE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_encrypt"($1, $2, '', false, true) $$;
CREATE FUNCTION pgp_sym_decrypt_bytea(bytea, text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_decrypt"($1, pg_catalog.convert_to($2, 'UTF8'), '', false, NULL) $$;
CREATE FUNCTION pgp_sym_encrypt_bytea(bytea, text, text) RETURNS bytea VOLATILE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_encrypt"($1, pg_catalog.convert_to($2, 'UTF8'), $3, false, false) $$;
CREATE FUNCTION pgp_pub_encrypt_bytea(bytea, bytea, text) RETURNS bytea VOLATILE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_encrypt"($1, $2, $3, false, true) $$;
CREATE FUNCTION pgp_sym_decrypt_bytea(bytea, text, text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_decrypt"($1, pg_catalog.convert_to($2, 'UTF8'), $3, false, NULL) $$;
CREATE FUNCTION pgp_pub_decrypt_bytea(bytea, bytea) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_decrypt"($1, '', '', false, $2) $$;
CREATE FUNCTION pgp_pub_decrypt_bytea(bytea, bytea, text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_decrypt"($1, pg_catalog.convert_to($3, 'UTF8'), '', false, $2) $$;
CREATE FUNCTION pgp_pub_decrypt_bytea(bytea, bytea, text, text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_decrypt"($1, pg_catalog.convert_to($3, 'UTF8'), $4, false, $2) $$;

CREATE FUNCTION pgp_key_id(bytea) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.pgp_key_id"($1) $$;
CREATE FUNCTION armor(bytea) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.armor"($1, '{}', '{}') $$;
CREATE FUNCTION armor(bytea, text[], text[]) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.armor"($1, $2, $3) $$;
CREATE FUNCTION dearmor(text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT pg_catalog."pgcrypto.dearmor"($1) $$;
CREATE FUNCTION pgp_armor_headers(text, OUT key text, OUT value text) RETURNS SETOF record IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql
AS $$ SELECT split_part(line, ': ', 1), substr(line, strpos(line, ': ') + 2) FROM unnest(pg_catalog."pgcrypto.armor_headers"($1)) AS line $$;
