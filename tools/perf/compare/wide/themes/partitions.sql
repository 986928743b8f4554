-- Partitions by range, hash and list, and inheritance.

create procedure make_weeks(name text) language plpgsql as $$
  begin
    execute format('create table %I (like effort, primary key (ticket_id, step, day)) partition by range (day)', name);
    for week in 0..26 loop
      execute format('create table %I partition of %I for values from (%L) to (%L)', name || week, name,
        date '2025-01-01' + week * 14, date '2025-01-15' + week * 14);
    end loop;
    execute format('insert into %I select * from effort where step = 2', name);
    execute format('analyze %I', name);
  end $$;
call make_weeks('weekly');

-- workload: pruned lookups
-- parameters
select ticket_id, day from weekly order by pick(ticket_id, 1000), 1 limit :calls;
-- timed
select minutes from weekly where ticket_id = $1 and day = $2;

-- workload: lookups in all partitions
-- parameters
select 1 + pick(g, :rows) from generate_series(1, :calls / 4) g;
-- timed
select minutes from weekly where ticket_id = $1;

-- workload: report over a quarter
select person_id % 10, sum(minutes) from weekly where day >= '2025-04-01' and day < '2025-07-01' group by 1 order by 1;

-- workload: join with all partitions
select state, sum(minutes) from weekly join ticket on id = ticket_id group by 1 order by 1;

-- workload: first rows of all partitions
-- parameters
select pick(g, :rows) from generate_series(1, :calls / 6) g;
-- timed
select ticket_id from weekly where ticket_id > $1 order by ticket_id limit 20;

-- workload: load by hash
create table spread (like ticket, primary key (id)) partition by hash (id);
do $$ begin for n in 0..7 loop
  execute format('create table spread%s partition of spread for values with (modulus 8, remainder %s)', n, n); end loop; end $$;
-- input
copy (select * from ticket where id % 3 = 0) to stdout;
-- timed
copy spread from stdin;
-- check
select tableoid::regclass::text, count(*) from spread group by 1 order by 1;

-- workload: rows that change their partition
create table staged (id bigint, state text, subject text, primary key (id, state)) partition by list (state);
create table staged_done partition of staged for values in ('closed');
create table staged_rest partition of staged default;
insert into staged select id, state, subject from ticket where id % 5 = 0;
-- timed
update staged set state = 'closed' where state <> 'closed';
-- check
select count(*) from staged_done;

-- workload: attach and detach
create table ledger (like effort, primary key (ticket_id, step)) partition by list (step);
create table fresh (like ledger including all);
insert into fresh select * from effort where step = 3;
-- timed
alter table ledger attach partition fresh for values in (3);
alter table ledger detach partition fresh;

-- workload: inheritance
create table base (id bigint, cost numeric);
create table low (check (id % 2 = 0)) inherits (base);
create table high (subject text) inherits (base);
insert into low select id, cost from ticket where id % 10 = 0;
insert into high select id, cost, subject from ticket where id % 10 = 1;
-- timed
update base set cost = cost + 1 where cost < 2000;
select count(*), sum(cost) from base;
-- check
select sum(cost) from only low;
