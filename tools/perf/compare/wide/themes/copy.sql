-- COPY in each format and direction, and large results.

-- workload: out as text
copy (select * from ticket order by id) to stdout;

-- workload: out in binary
copy (select * from effort where step = 1 order by ticket_id) to stdout (format binary);

-- workload: documents out as CSV
copy (select * from webhook order by id) to stdout (format csv, header);

-- workload: in as text, without indexes
create table loaded (like ticket);
-- input
copy (select * from ticket where id % 2 = 0) to stdout;
-- timed
copy loaded from stdin;
-- check
select count(*), sum(cost), max(closed) from loaded;

-- workload: in as CSV, with four indexes
create table loaded (like ticket including all);
-- input
copy (select * from ticket where id % 4 = 0 order by reference) to stdout (format csv);
-- timed
copy loaded from stdin (format csv);
-- check
select count(*), sum(cost), max(subject) from loaded;

-- workload: in binary, into a table with rows
create table loaded (like effort including all);
insert into loaded select * from effort where step = 3;
-- input
copy (select * from effort where step = 2) to stdout (format binary);
-- timed
copy loaded from stdin (format binary);
-- check
select count(*), sum(minutes) from loaded;

-- workload: documents in
create table loaded (like webhook including all);
-- input
copy webhook to stdout;
-- timed
copy loaded from stdin;
-- check
select sum(length(payload::text)) from loaded;

-- workload: in with bad rows and a condition
create table loaded (id bigint primary key, code int);
-- input
copy (select id, case when id % 10 = 0 then state else priority::text end from ticket where id <= :rows / 2) to stdout;
-- timed
copy loaded from stdin (on_error ignore) where code > 0;
-- check
select count(*), sum(code) from loaded;

-- workload: many short loads
create table loaded (id bigint generated always as identity primary key, person_id bigint, minutes int);
-- parameters
select from generate_series(1, :calls / 6);
-- input
copy (select person_id, minutes from effort order by ticket_id, step limit 100) to stdout;
-- timed
copy loaded (person_id, minutes) from stdin;
-- check
select count(*), sum(minutes) from loaded;

-- workload: staged in a temporary table, then merged
create table member (like person including all);
insert into member select * from person where id % 2 = 0;
-- input
copy person to stdout;
-- timed
begin;
create temporary table stage (like person) on commit drop;
copy stage from stdin;
insert into member select * from stage on conflict (id) do update set name = upper(excluded.name);
commit;
-- check
select count(*), max(name) from member;
