-- Blocks, isolation levels, savepoints, locks, cursors and the state of a session.

create procedure make_wallets() language plpgsql as $$
  begin
    create table wallet (id bigint primary key, balance numeric not null check (balance >= 0));
    create table movement (id bigint generated always as identity primary key, wallet_id bigint references wallet, amount numeric);
    insert into wallet select id, 1000 from person where id <= 1000;
    analyze wallet;
  end $$;

-- workload: transfer with row locks
call make_wallets();
-- parameters
select 1 + pick(g, 50), 51 + pick(-g, 50) from generate_series(1, :calls / 4) g;
-- timed
begin;
select balance from wallet where id in ($1, $2) order by id for update;
update wallet set balance = balance - 1 where id = $1;
update wallet set balance = balance + 1 where id = $2;
insert into movement (wallet_id, amount) values ($1, -1), ($2, 1);
commit;
-- check
select sum(balance * id) from wallet;

-- workload: serializable read and write
call make_wallets();
-- parameters
select 1 + pick(g, 50) from generate_series(1, :calls / 4) g;
-- timed
begin isolation level serializable;
select sum(balance) from wallet where id between $1 and $1 + 20;
update wallet set balance = balance + 1 where id = $1;
commit;
-- check
select sum(balance) from wallet;

-- workload: read-only block
-- parameters
select 1 + pick(g, :rows / 10) from generate_series(1, :calls / 2) g;
-- timed
begin isolation level repeatable read read only;
select name from person where id = $1;
select count(*) from effort where person_id = $1;
commit;

-- workload: savepoints
call make_wallets();
-- parameters
select 1 + pick(g, 100) from generate_series(1, :calls / 4) g;
-- timed
begin;
savepoint first;
update wallet set balance = 0 where id = $1;
rollback to first;
savepoint second;
insert into movement (wallet_id, amount) values ($1, 5);
release second;
commit;
-- check
select sum(balance), (select count(*) from movement) from wallet;

-- workload: two-phase commit
call make_wallets();
-- parameters
select 1 + pick(g, 100) from generate_series(1, :calls / 6) g;
-- timed
begin;
update wallet set balance = balance + 1 where id = $1;
prepare transaction 'payment';
commit prepared 'payment';
-- check
select sum(balance) from wallet;

-- workload: advisory locks
-- parameters
select generate_series(1, :calls);
-- timed
select pg_try_advisory_lock($1);
select pg_advisory_unlock($1);

-- workload: table locks
-- parameters
select from generate_series(1, :calls / 4);
-- timed
begin;
lock table company in share row exclusive mode;
commit;

-- workload: notifications
-- parameters
select generate_series(1, :calls / 3);
-- timed
listen tickets;
select pg_notify('tickets', $1::text);

-- workload: settings of a request
-- parameters
select generate_series(1, :calls / 2);
-- timed
begin;
set local role agent;
select set_config('request.person', $1::text, true), set_config('lock_timeout', '1s', true);
select current_setting('request.person'), current_user;
commit;

-- workload: sequence values one by one
create sequence number;
-- parameters
select from generate_series(1, :calls);
-- timed
select nextval('number');
-- check
select last_value from number;

-- workload: cursor fetched in pages
begin;
declare pages cursor for select id, subject from ticket order by id;
-- parameters
select from generate_series(1, :rows / 200);
-- timed
fetch 100 from pages;
-- check
fetch 1 from pages;

-- workload: scrolling cursor that is held
declare held scroll cursor with hold for select id, cost from ticket where id % 2 = 0 order by cost, id;
move last in held;
fetch backward 10 from held;
close held;

-- workload: large objects
select count(lo_from_bytea(1000000 + id, convert_to(repeat(body, 50), 'UTF8'))) from article where id % 20 = 0;
select sum(length(lo_get(oid))) from pg_largeobject_metadata;
select sum(lo_unlink(oid)) from pg_largeobject_metadata;
