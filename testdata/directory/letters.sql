-- Keys of `citext` and trigrams beyond ASCII.
CREATE EXTENSION citext; CREATE EXTENSION pg_trgm;
CREATE TABLE towns (name citext PRIMARY KEY); INSERT INTO towns VALUES ('Évry'), ('Київ');
CREATE TABLE visits (town citext REFERENCES towns); CREATE INDEX ON visits (town); INSERT INTO visits VALUES ('Évry');
CREATE TABLE words AS SELECT translate(left(md5(g::text), 9), '0123456789abcdef', 'абВГΣςσİıiéÉaB -') w FROM generate_series(1, 2000) g;
CREATE TABLE unindexed AS TABLE words;
CREATE INDEX by_trigrams ON words USING gin (w gin_trgm_ops); ANALYZE words;
