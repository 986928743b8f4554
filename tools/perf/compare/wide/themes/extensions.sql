-- The built-in extensions that PostgreSQL ships too.

create extension citext schema theme;
create extension cube schema theme;
create extension dblink schema theme;
create extension earthdistance schema theme;
create extension fuzzystrmatch schema theme;
create extension hstore schema theme;
create extension intarray schema theme;
create extension ltree schema theme;
create extension pgcrypto schema theme;
create extension postgres_fdw schema theme;
create extension tablefunc schema theme;
create extension unaccent schema theme;
create extension "uuid-ossp" schema theme;
create server itself foreign data wrapper postgres_fdw options (host '127.0.0.1', port ':port', dbname 'perf');
create user mapping for postgres server itself;
create foreign table far (id bigint, person_id bigint, state text, cost numeric) server itself options (schema_name 'public', table_name 'ticket');

-- workload: citext
create table member (login citext primary key, name citext);
insert into member select login, name from person;
analyze member;
-- timed
select count(*), count(distinct m.name) from person p join member m on m.login = upper(p.login)::citext;

-- workload: hstore
select sum(length((hstore(t) - 'score'::text || 'seen=>1') -> 'subject')), count(*) filter (where hstore(t) @> 'state=>open')
  from ticket t where id % 10 = 0;

-- workload: ltree
create table node as select id, text2ltree(concat_ws('.', 'c' || company_id % 10, 'd' || company_id, 'p' || id)) path from person;
create index on node using gist (path);
analyze node;
-- parameters
select 'c' || g % 10 || '.d' || g, '*.d' || g || '.*' from generate_series(1, :calls / 20) g;
-- timed
select count(*), max(nlevel(path)) from node where path <@ $1::ltree;
select count(*) from node where path ~ $2::lquery;

-- workload: intarray
select count(*) filter (where skills @@ '3&(20|21|!22)'), sum(icount(uniq(sort(skills | n)))) from person, generate_series(1, 5) n;

-- workload: unaccent and fuzzystrmatch
select max(unaccent(name)), sum(levenshtein(login, 'corfinlim.77')), count(distinct soundex(login)), max(metaphone(login, 6))
  from person, generate_series(1, 2);

-- workload: pgcrypto and uuid-ossp
select max(encode(hmac(subject, 'key', 'sha256'), 'hex')), max(encode(encrypt(subject::bytea, 'key', 'aes'), 'hex')),
  max(uuid_generate_v5(uuid_ns_url(), subject)::text) from ticket where id % 10 = 0;

-- workload: earthdistance
select count(*) from ticket where id % 50 = 0 and earth_distance(ll_to_earth(score, priority), ll_to_earth(30, 2)) < 500000;

-- workload: crosstab
select sum(a), sum(d) from crosstab('select person_id, priority, count(*) from ticket group by 1, 2 order by 1, 2',
  'select generate_series(0, 3)') pivot (person_id bigint, a int, b int, c int, d int);

-- workload: foreign table joined
select p.company_id % 5, sum(cost) from far join person p on p.id = person_id where state = 'waiting' group by 1 order by 1;

-- workload: lookups in a foreign table
-- parameters
select 1 + pick(g, :rows) from generate_series(1, :calls / 4) g;
-- timed
select cost from far where id = $1;

-- workload: dblink
select sum(cost) from dblink('host=127.0.0.1 port=:port dbname=perf user=postgres', 'select cost from public.ticket where id % 4 = 0')
  remote (cost numeric);
