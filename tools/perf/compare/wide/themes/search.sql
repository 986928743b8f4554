-- Full-text search, trigrams, and the other uses of GIN and GiST.

create extension pg_trgm schema theme;
create table page as select *, to_tsvector('english', body) words from article;
alter table page add primary key (id);
create index on page using gin (words);
create index on page using gin (labels);
create table heading as select id, subject, point(score, cost / 80) place, tstzrange(opened, closed) span from ticket where id % 5 = 1;
alter table heading add primary key (id);
create index on heading using gin (subject gin_trgm_ops);
create index on heading using gist (place);
create index on heading using gist (span);
create table hook (like webhook including all);
insert into hook select * from webhook where id % 2 = 0;
create index on hook using gin (payload jsonb_path_ops);
vacuum analyze page, heading, hook;

-- workload: parsing and stemming
select sum(length(to_tsvector('english', body))) from article where id % 2 = 0;

-- workload: words and phrases
-- parameters
select a.spelling || ' -' || b.spelling || ' or "' || b.spelling || ' ' || a.spelling || '"' from word a join word b on b.id = a.id / 9
  where a.id between 200 and 200 + :calls / 4 order by a.id;
-- timed
select count(*) from page where words @@ websearch_to_tsquery('english', $1);

-- workload: best matches with headlines
-- parameters
select left(spelling, 5) || ':*' from word where id between 300 and 300 + :calls / 20 order by id;
-- timed
select id, ts_headline('english', body, query) from (select id, body, query from page, to_tsquery('english', $1) query
  where words @@ query order by ts_rank_cd(words, query) desc, id limit 5) best;

-- workload: substrings by trigrams
-- parameters
select '%' || spelling || '%' from word where id between 1000 and 1000 + :calls / 4 order by id;
-- timed
select count(*) from heading where subject ilike $1;

-- workload: similar texts
-- parameters
select subject from ticket where id <= :calls / 100 + 1 order by id;
-- timed
select id from heading where subject % $1 order by similarity(subject, $1) desc, id limit 5;

-- workload: labels
-- parameters
select array['area' || g % 20, 'v' || g % 7] from generate_series(1, :calls / 2) g;
-- timed
select count(*), max(title) from page where labels @> $1::text[];

-- workload: documents by a path index
-- parameters
select jsonb_build_object('ticket', jsonb_build_object('company', jsonb_build_object('id', 1 + pick(g, :rows / 100))))
  from generate_series(1, :calls / 2) g;
-- timed
select count(*) from hook where payload @> $1;

-- workload: nearest points
-- parameters
select point(pick(g, 64) + 0.013, pick(-g, 60) + 0.007) from generate_series(1, :calls / 2) g;
-- timed
select round((place <-> $1::point)::numeric, 6) from heading order by place <-> $1::point limit 5;

-- workload: ranges that contain a moment
-- parameters
select timestamptz '2025-01-01' + pick(g, 8000) * interval '1 hour' from generate_series(1, :calls / 4) g;
-- timed
select count(*) from heading where span @> $1::timestamptz;

-- workload: trigram index built
create table names as select id, subject from heading;
-- timed
create index on names using gin (subject gin_trgm_ops);
-- check
select count(*) from names where subject like '%corde%';

-- workload: GiST and SP-GiST indexes built
create table spots as select id, place, span from heading;
-- timed
create index on spots using gist (span);
create index on spots using spgist (place);
-- check
select count(*) from spots where place <@ box '((0,0),(9,9))';

-- workload: writes under a full-text index
create table draft (id int primary key, body text, words tsvector generated always as (to_tsvector('english', body)) stored);
create index on draft using gin (words);
-- timed
insert into draft select id, body from article where id % 4 = 0;
update draft set body = body || ' revised' where id % 8 = 0;
-- check
select count(*) from draft where words @@ 'revis';
