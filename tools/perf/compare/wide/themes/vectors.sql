-- pgvector. The answers of an approximate index may differ, so only their number is compared.

create extension vector schema theme;
create table embedding (id int primary key, topic int, at vector(64));
insert into embedding select id, id % 10, array(select pick(id % 40 * 64 + n, 100) + pick(id * 64 + n, 30) from generate_series(1, 64) n)
  from article;
create table indexed (like embedding including all);
insert into indexed select * from embedding;
create index on indexed using hnsw (at vector_l2_ops);
analyze embedding, indexed;

-- workload: exact neighbours
-- parameters
select at from embedding where id <= :calls / 20 order by id;
-- timed
select id from embedding order by at <-> $1, id limit 10;

-- workload: neighbours by hnsw
-- parameters
select at from embedding where id <= :calls / 4 order by id;
-- timed
select count(*) from (select from indexed order by at <-> $1 limit 10) nearest;

-- workload: centroids
select topic, round(vector_norm(sum(at))) from embedding, generate_series(1, 10) group by 1 order by 1;

-- workload: hnsw and ivfflat built
create table fresh as select * from embedding where id % 4 = 0;
-- timed
create index on fresh using hnsw (at vector_cosine_ops);
create index on fresh using ivfflat (at) with (lists = 10);
-- check
select count(*) from fresh;
