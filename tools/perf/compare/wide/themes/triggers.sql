-- What a write sets off: triggers, rules and generated values.

-- workload: BEFORE trigger that fills columns
create table note (id bigint primary key, subject text, slug text, touched timestamptz);
create function fill() returns trigger language plpgsql as $$
  begin new.slug := lower(replace(new.subject, ' ', '-')); new.touched := now(); return new; end $$;
create trigger fill before insert or update on note for each row execute function fill();
-- timed
insert into note select id, subject from ticket where id % 5 = 0;
-- check
select max(slug), count(touched) from note;

-- workload: trigger that keeps a counter
create table tally (company_id int primary key, tickets int not null default 0);
insert into tally select id from company;
create table note (id bigint primary key, company_id int);
create function count_note() returns trigger language plpgsql as $$
  begin update tally set tickets = tickets + 1 where company_id = new.company_id; return null; end $$;
create trigger count_note after insert on note for each row execute function count_note();
-- timed
insert into note select id, company_id from ticket where id % 20 = 0;
-- check
select sum(tickets * company_id) from tally;

-- workload: transition tables
create table bill (id bigint primary key, cost numeric);
create table history (id bigint, difference numeric);
insert into bill select id, cost from ticket where id % 5 = 0;
create function remember() returns trigger language plpgsql as $$
  begin insert into history select id, a.cost - b.cost from later a join earlier b using (id); return null; end $$;
create trigger remember after update on bill referencing old table earlier new table later execute function remember();
-- timed
update bill set cost = cost * 2;
-- check
select sum(difference) from history;

-- workload: trigger whose condition rarely holds
create table bill (id bigint primary key, state text, cost numeric);
insert into bill select id, state, cost from ticket where id % 4 = 0;
create function refuse() returns trigger language plpgsql as $$ begin raise 'negative cost'; end $$;
create trigger refuse after update on bill for each row when (new.cost < 0 and old.cost >= 0) execute function refuse();
-- timed
update bill set cost = cost + 1;
-- check
select sum(cost) from bill;

-- workload: deferred trigger that balances entries
create table entry (booking bigint, side int, amount numeric, primary key (booking, side));
create function balanced() returns trigger language plpgsql as $$
  begin
    if (select sum(amount) from entry where booking = new.booking) <> 0 then raise 'unbalanced'; end if;
    return null;
  end $$;
create constraint trigger balanced after insert on entry initially deferred for each row execute function balanced();
-- timed
insert into entry select id, side, cost * side from ticket, (values (1), (-1)) s (side) where id % 40 = 0;
-- check
select count(*) from entry;

-- workload: INSTEAD OF trigger
create table head (id bigint primary key, subject text);
create table price (id bigint primary key references head, cost numeric);
create view whole as select * from head join price using (id);
create function split() returns trigger language plpgsql as $$
  begin insert into head values (new.id, new.subject); insert into price values (new.id, new.cost); return new; end $$;
create trigger split instead of insert on whole for each row execute function split();
-- timed
insert into whole select id, subject, cost from ticket where id % 30 = 0;
-- check
select count(*), sum(cost) from whole;

-- workload: history of single updates
create table note (id bigint primary key, subject text, version int not null default 1);
create table old_note (like note, primary key (id, version));
insert into note select id, subject from ticket where id <= :calls;
create function keep() returns trigger language plpgsql as $$
  begin insert into old_note select old.*; new.version := old.version + 1; return new; end $$;
create trigger keep before update on note for each row execute function keep();
-- parameters
select 1 + pick(g, :calls) from generate_series(1, :calls / 3) g;
-- timed
update note set subject = subject || '!' where id = $1 returning version;
-- check
select count(*), sum(version) from old_note;

-- workload: rule and updatable view
create table bill (id bigint primary key, cost numeric);
create table removed (like bill);
insert into bill select id, cost from ticket where id % 5 = 0;
create rule keep as on delete to bill do also insert into removed values (old.*);
create view cheap as select * from bill where cost < 2500 with check option;
-- timed
update cheap set cost = cost / 2;
delete from bill where cost > 4000;
-- check
select (select sum(cost) from bill), count(*) from removed;

-- workload: generated columns, defaults and checks
create table bill (id bigint generated always as identity primary key, net numeric not null check (net >= 0),
  gross numeric generated always as (round(net * 1.19, 2)) stored, tax numeric generated always as (net * 0.19) virtual,
  state text check (state in ('open', 'waiting', 'solved', 'closed')), made timestamptz default now());
-- timed
insert into bill (net, state) select cost, state from ticket where id % 3 = 0;
-- check
select sum(gross), sum(tax), max(id) from bill;
