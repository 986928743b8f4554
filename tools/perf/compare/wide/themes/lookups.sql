-- Short reads, as an application sends them for a page.

-- workload: by primary key
-- parameters
select 1 + pick(g, :rows) from generate_series(1, :calls * 3) g;
-- timed
select * from ticket where id = $1;

-- workload: by unique text
-- parameters
select login from person where id <= :calls * 2 order by pick(id, 1000), id;
-- timed
select id, name, settings from person where login = $1;

-- workload: by an array of keys
-- parameters
select array(select 1 + pick(g * 50 + n, :rows) from generate_series(1, 50) n) from generate_series(1, :calls / 4) g;
-- timed
select id, state, cost from ticket where id = any ($1::bigint[]) order by id;

-- workload: next page by a row comparison
-- parameters
select company_id, opened from ticket where id <= :calls order by id;
-- timed
select id, subject from ticket where (company_id, opened) > ($1, $2) order by company_id, opened limit 25;

-- workload: newest rows of a parent
-- parameters
select 1 + pick(g, :rows / 100) from generate_series(1, :calls) g;
-- timed
select id, subject, opened from ticket where company_id = $1 order by opened desc limit 10;

-- workload: counts of a parent's rows
-- parameters
select 1 + pick(g, :rows / 100) from generate_series(1, :calls / 2) g;
-- timed
select state, count(*), sum(cost) from ticket where company_id = $1 group by 1 order by 1;

-- workload: partial index
-- parameters
select g % 5 from generate_series(1, :calls) g;
-- timed
select id from ticket where state = 'open' and priority = $1 order by opened limit 5;

-- workload: either of two indexes
-- parameters
select 1 + pick(g, :rows / 10), 1 + pick(g, :rows) from generate_series(1, :calls) g;
-- timed
select count(*), max(subject) from ticket where person_id = $1 or id = $2;

-- workload: prefix of a text
-- parameters
select left(login, 5) from person where id <= :calls / 2 order by id;
-- timed
select login from person where login >= $1 and login < $1 || 'zzz' order by login limit 10;

-- workload: first and last by an index
-- parameters
select 1 + pick(g, :rows / 10) from generate_series(1, :calls) g;
-- timed
select min(day), max(day) from effort where person_id = $1;

-- workload: detail page over four tables
-- parameters
select 1 + pick(g, :rows) from generate_series(1, :calls) g;
-- timed
select t.subject, c.name, p.name, e.step, e.minutes from ticket t join company c on c.id = t.company_id
  join person p on p.id = t.person_id left join effort e on e.ticket_id = t.id where t.id = $1 order by e.step;

-- workload: page with its total
-- parameters
select 1 + pick(g, :rows / 100) from generate_series(1, :calls / 4) g;
-- timed
select id, count(*) over (), exists (select from effort where ticket_id = ticket.id) from ticket where company_id = $1
  order by cost desc, id limit 20 offset 20;

-- workload: through nested views
create view live as select * from ticket where state <> 'closed';
create view inbox as select l.id, l.person_id, l.subject, c.tier from live l join company c on c.id = l.company_id;
-- parameters
select 1 + pick(g, :rows / 10) from generate_series(1, :calls) g;
-- timed
select * from inbox where person_id = $1 order by id;

-- workload: second column of an index alone
select count(*), sum(minutes) from effort where day = '2025-06-01';
select count(*) from ticket where opened between '2025-03-01' and '2025-03-02';
