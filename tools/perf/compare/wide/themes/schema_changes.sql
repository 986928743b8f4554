-- Builds, migrations, maintenance and questions to the catalog.

create procedure make_copy() language plpgsql as $$
  begin
    create table old (like ticket, primary key (id));
    insert into old select * from ticket where id % 3 = 0;
  end $$;

-- workload: indexes on several columns, an expression and a part
call make_copy();
-- timed
create index on old (company_id, opened desc) include (cost);
create index on old (lower(subject));
create index on old (person_id) where state = 'waiting';
-- check
select count(*) from old where lower(subject) < 'c';

-- workload: index built concurrently, and rebuilt
call make_copy();
-- timed
create unique index concurrently by_reference on old (reference);
reindex index by_reference;
-- check
select count(*) from old where reference < '20000000-0000-0000-0000-000000000000';

-- workload: hash and BRIN indexes
call make_copy();
-- timed
create index on old using hash (reference);
create index on old using brin (opened);
-- check
select count(*) from old where opened < '2025-02-01';

-- workload: constraints added to rows
call make_copy();
-- timed
alter table old add constraint positive check (cost >= 0) not valid;
alter table old validate constraint positive;
alter table old add foreign key (person_id) references person;
-- check
select count(*) from pg_constraint where conrelid = 'old'::regclass and convalidated;

-- workload: column widened to bigint
call make_copy();
-- timed
alter table old alter company_id type bigint;
-- check
select sum(company_id) from old;

-- workload: column converted by an expression
call make_copy();
-- timed
alter table old alter cost type bigint using cost * 100;
-- check
select sum(cost) from old;

-- workload: column added and filled
call make_copy();
-- timed
alter table old add hours int;
update old set hours = priority * 2;
alter table old alter hours set not null;
-- check
select sum(hours) from old;

-- workload: changes of the definition alone
call make_copy();
-- parameters
select from generate_series(1, :calls / 40);
-- timed
alter table old add flag boolean not null default false;
alter table old rename flag to mark;
comment on column old.mark is 'for a moment';
grant select on old to agent;
alter table old drop mark;

-- workload: objects made and dropped in a block
-- parameters
select from generate_series(1, :calls / 40);
-- timed
begin;
create type mood as enum ('good', 'bad');
create table survey (id serial primary key, mood mood, remark text unique);
create view happy as select * from survey where mood = 'good';
create function surveys() returns bigint language sql return (select count(*) from happy);
commit;
drop type mood cascade;
drop table survey;

-- workload: materialized view
create materialized view monthly as select person_id, date_trunc('month', day) as month, sum(minutes) from effort where step = 2 group by 1, 2;
create index on monthly (person_id);
-- timed
refresh materialized view monthly;
-- check
select count(*), sum(sum) from monthly;

-- workload: statistics
call make_copy();
create statistics related on state, priority from old;
-- timed
analyze old;

-- workload: columns and keys, as an ORM asks
-- parameters
select (array['ticket', 'person', 'effort', 'company'])[1 + g % 4] from generate_series(1, :calls / 10) g;
-- timed
select attname, format_type(atttypid, atttypmod), attnotnull, pg_get_expr(adbin, adrelid), col_description(attrelid, attnum)
  from pg_attribute left join pg_attrdef on (adrelid, adnum) = (attrelid, attnum)
  where attrelid = $1::text::regclass and attnum > 0 and not attisdropped order by attnum;
select pg_get_indexdef(indexrelid) from pg_index where indrelid = $1::text::regclass order by 1;

-- workload: information schema
select table_name, column_name, data_type from information_schema.columns where table_schema = 'public' order by 1, ordinal_position;
select table_name, constraint_name, column_name from information_schema.table_constraints
  join information_schema.key_column_usage using (table_schema, table_name, constraint_name) where table_schema = 'public' order by 1, 2, 3;

-- workload: EXPLAIN
-- parameters
select from generate_series(1, :calls / 4);
-- timed
do $$ declare plan json; begin execute 'explain (format json) select * from ticket join person p on p.id = person_id
  where login = ''x'' order by opened limit 5' into plan; end $$;
