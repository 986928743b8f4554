-- Foreign keys with their actions, and deferred, exclusion and temporal constraints.

-- Gives a workload `head`, and `line` with a foreign key to it.
create procedure make_family(actions text) language plpgsql as $$
  begin
    create table head (id bigint primary key, subject text);
    create table line (id bigint primary key, head_id bigint, minutes int);
    insert into head select id, subject from ticket where id <= :rows / 10;
    insert into line select ticket_id * 4 + step, ticket_id, minutes from effort where ticket_id <= :rows / 10;
    create index on line (head_id);
    execute 'alter table line add foreign key (head_id) references head ' || actions;
    analyze head, line;
  end $$;

-- workload: delete of parents without children
call make_family('');
-- timed
delete from head where id % 4 = 0;
-- check
select count(*) from head;

-- workload: ON DELETE SET NULL
call make_family('on delete set null');
-- timed
delete from head where id % 3 = 0;
-- check
select count(head_id) from line;

-- workload: ON UPDATE CASCADE
call make_family('on update cascade');
-- timed
update head set id = -id where id % 3 = 0;
-- check
select sum(head_id) from line;

-- workload: cascade through a tree
create table folder (id int primary key, parent_id int references folder on delete cascade);
create index on folder (parent_id);
insert into folder select g, nullif(g / 3, 0) from generate_series(1, :rows / 10) g;
analyze folder;
-- timed
delete from folder where id = 2;
-- check
select count(*) from folder;

-- workload: single deletes with a cascade
call make_family('on delete cascade');
-- parameters
select generate_series(1, :calls / 3);
-- timed
delete from head where id = $1;
-- check
select count(*) from line;

-- workload: children before their parents
call make_family('initially deferred');
-- timed
begin;
insert into line select -id, -id, 1 from ticket where id % 10 = 0;
insert into head select -id, subject from ticket where id % 10 = 0;
commit;
-- check
select count(*) from line;

-- workload: positions shifted under a deferrable key
create table card (id bigint primary key, place int, unique (place) deferrable);
insert into card select g, g from generate_series(1, :rows / 10) g;
-- timed
update card set place = place + 1;
-- check
select sum(place) from card;

-- workload: single bookings under an exclusion constraint
create table shift (id int primary key, during int4range, exclude using gist (during with &&));
insert into shift select g, int4range(g * 10, g * 10 + 5) from generate_series(1, :rows / 100) g;
-- parameters
select -g, pick(g, :rows / 10) from generate_series(1, :calls / 3) g;
-- timed
insert into shift values ($1, int4range($2::int, $2::int + 2)) on conflict do nothing;
-- check
select count(*) from shift;

-- workload: temporal keys
create table rate (plan int4range, valid daterange, primary key (plan, valid without overlaps));
create table contract (plan int4range, valid daterange, foreign key (plan, period valid) references rate (plan, period valid));
-- timed
insert into rate select int4range(id, id + 1), daterange(date '2025-01-01' + n * 30, date '2025-01-31' + n * 30)
  from company, generate_series(0, 1) n;
insert into contract select int4range(id, id + 1), '[2025-01-10,2025-02-10)' from company;
-- check
select count(*) from contract;
