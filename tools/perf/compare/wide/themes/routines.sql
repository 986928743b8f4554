-- Functions and procedures of users, in SQL and PL/pgSQL.

-- workload: inlined SQL function
create function overdue(opened timestamptz, closed timestamptz, priority int) returns boolean language sql stable
  return closed - opened > (5 - priority) * interval '1 day';
-- timed
select count(*) from ticket where overdue(opened, closed, priority);

-- workload: SQL function that reads a table
create function minutes_of(bigint) returns bigint language sql stable as 'select sum(minutes) from effort where ticket_id = $1';
-- timed
select sum(minutes_of(id)) from ticket where id % 10 = 1;

-- workload: SQL function that returns rows
create function tickets_of(who bigint) returns setof ticket language sql stable as 'select * from ticket where person_id = who';
-- timed
select sum(cost) from person p, tickets_of(p.id) where p.id % 2 = 0;

-- workload: check digits in a loop
create function luhn(digits text) returns int language plpgsql immutable as $$
  declare total int := 0; digit int;
  begin
    for place in 1..length(digits) loop
      digit := substr(digits, place, 1)::int * (1 + place % 2);
      total := total + case when digit > 9 then digit - 9 else digit end;
    end loop;
    return total % 10;
  end $$;
-- timed
select sum(luhn((id * 7919)::text)) from ticket where id % 10 = 0;

-- workload: array filled and read
create function sieve(n int) returns int language plpgsql as $$
  declare struck boolean[] := array_fill(false, array[n]); primes int := 0; k int;
  begin
    for i in 2..n loop
      continue when struck[i];
      primes := primes + 1;
      k := i * 2;
      while k <= n loop struck[k] := true; k := k + i; end loop;
    end loop;
    return primes;
  end $$;
-- timed
select sieve(:rows / 5);

-- workload: text and documents built in a loop
create function digest_of(n int) returns int language plpgsql as $$
  declare t record; report text := ''; counts jsonb := '{}';
  begin
    for t in select id, state from ticket where id <= n order by id loop
      report := report || t.id || ' ' || t.state || E'\n';
      counts := counts || jsonb_build_object(t.state, coalesce((counts ->> t.state)::int, 0) + 1);
    end loop;
    return length(report) + (counts ->> 'open')::int;
  end $$;
-- timed
select digest_of(:rows / 10);

-- workload: recursive function
create function fibonacci(n int) returns int language plpgsql immutable as $$
  begin return case when n < 2 then n else fibonacci(n - 1) + fibonacci(n - 2) end; end $$;
-- timed
select fibonacci((ln(:rows) * 1.8)::int);

-- workload: RETURN NEXT
create function instalments(amount numeric, parts int) returns table (part int, due numeric) language plpgsql as $$
  begin
    for i in 1..parts loop
      part := i; due := round(amount / (parts - i + 1), 2); amount := amount - due;
      return next;
    end loop;
  end $$;
-- timed
select sum(due), count(*) from ticket, instalments(cost, 12) where id % 25 = 0;

-- workload: dynamic statements
create function field_of(relation regclass, field name, key bigint) returns text language plpgsql stable as $$
  declare found_value text;
  begin execute format('select %I from %s where id = $1', field, relation) into found_value using key; return found_value; end $$;
-- timed
select max(field_of('ticket', 'subject', id)) from person where id % 4 = 0;

-- workload: caught errors of casts
create function number_or_null(spelling text) returns int language plpgsql immutable as $$
  begin return spelling::int; exception when invalid_text_representation then return null; end $$;
-- timed
select count(number_or_null(left(reference::text, 2))) from ticket where id % 10 = 0;

-- workload: aggregate and operator of a user
create function longer(a text, b text) returns text language plpgsql immutable strict as $$
  begin return case when (length(b), b) > (length(a), a) then b else a end; end $$;
create aggregate longest(text) (sfunc = longer, stype = text);
create operator ### (function = longer, leftarg = text, rightarg = text);
-- timed
select priority, longest(subject ### state) from ticket where id % 5 = 0 group by 1 order by 1;

-- workload: function behind an API
create function profile(who bigint) returns jsonb language plpgsql stable security definer set search_path = public as $$
  declare p person; waiting int;
  begin
    select * into strict p from person where id = who;
    select count(*) into waiting from ticket where person_id = who and state = 'waiting';
    return jsonb_build_object('name', p.name, 'waiting', waiting, 'settings', p.settings);
  end $$;
-- parameters
select 1 + pick(g, :rows / 10) from generate_series(1, :calls) g;
-- timed
select profile($1);

-- workload: cursor that updates its rows
create table bill (id bigint primary key, cost numeric, running numeric);
insert into bill select id, cost from ticket where id % 20 = 0;
-- timed
do $$ declare bills cursor for select * from bill order by id for update; total numeric := 0;
  begin for b in bills loop total := total + b.cost; update bill set running = total where current of bills; end loop; end $$;
-- check
select sum(running) from bill;

-- workload: procedure that commits batches
create table done (like effort including indexes);
create procedure copy_in_batches(highest int) language plpgsql as $$
  begin
    for done_to in 0..highest by 200 loop
      insert into done select * from effort where ticket_id > done_to and ticket_id <= done_to + 200;
      commit;
    end loop;
  end $$;
-- timed
call copy_in_batches(:rows / 10);
-- check
select count(*), sum(minutes) from done;
