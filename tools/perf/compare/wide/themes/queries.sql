-- Joins, subqueries, grouping, windows and set operations over whole tables.

-- workload: filter and count
select count(*), sum(cost) from ticket where priority >= 3 and score < 20 and closed is not null;

-- workload: pivot with FILTER and CASE
select company_id % 20, count(*) filter (where state = 'open'), sum(case when priority > 2 then cost else 0 end),
  bool_or(closed is null) from ticket group by 1 order by 1;

-- workload: many groups
select count(*), max(total) from (select person_id, day, sum(minutes) total from effort group by 1, 2 having count(*) < 9) g;

-- workload: cube
select region, tier, state, count(*), sum(cost) from ticket join company c on c.id = company_id group by cube (1, 2, 3) order by 1, 2, 3;

-- workload: statistical aggregates
select priority, round(stddev(cost), 4), round(corr(score, cost::float8)::numeric, 6), round(var_pop(score)::numeric, 4)
  from ticket group by 1 order by 1;

-- workload: ordered aggregates
select sum(length(states)) from (select string_agg(distinct state, ',' order by state) states, array_agg(id order by opened desc) ids
  from ticket group by person_id) g where ids[1] > 0;

-- workload: median of each group
select sum(median) from (select percentile_disc(0.5) within group (order by minutes) median from effort group by person_id) g;

-- workload: top rows
select id, cost from ticket order by cost desc, id limit 100;
select count(*) from (select from ticket order by priority fetch first 10 rows with ties) t;

-- workload: sort with an ICU collation
select md5(string_agg(subject, '')) from (select subject from ticket where id % 3 = 0 order by subject collate "en-US-x-icu" offset 0) s;

-- workload: sort beyond work_mem
set work_mem = '1MB';
select sum(id * n) from (select id, row_number() over (order by reference) n from ticket) s;

-- workload: outer joins
select count(*), count(t.id), count(e.step) from (select * from ticket where priority < 4) t full join effort e on e.ticket_id = t.id;

-- workload: semi-join and anti-join
select count(*) from person p where exists (select from ticket where person_id = p.id and state = 'waiting')
  and not exists (select from effort where person_id = p.id and minutes > 235);

-- workload: NOT IN
select count(*) from ticket where person_id not in (select person_id from effort where minutes > 230);

-- workload: correlated subqueries
select sum((select count(*) from effort where person_id = p.id)), max((select max(cost) from ticket where person_id = p.id)) from person p;

-- workload: join by a range
select band, count(*) from ticket join generate_series(0, 4500, 500) band on cost >= band and cost < band + 500 group by 1 order by 1;

-- workload: join by text
select count(*) from ticket join word on spelling = lower(split_part(subject, ' ', 1)) where word.id % 2 = 0;

-- workload: join of seven
select c.region, o.tier, sum(e.minutes) from effort e join ticket t on t.id = e.ticket_id join person asker on asker.id = t.person_id
  join person helper on helper.id = e.person_id join company c on c.id = asker.company_id join company h on h.id = helper.company_id
  join company o on o.id = h.owner_id where t.state = 'waiting' group by 1, 2 order by 1, 2;

-- workload: set operations
select count(*) from (select person_id from ticket where priority = 0 intersect select person_id from effort
  except select id from person where id % 5 = 0 union select id from ticket where state = 'open') s;

-- workload: WITH read twice
with spent as (select ticket_id, sum(minutes) minutes from effort group by 1)
  select count(*) from spent where minutes > (select avg(minutes) from spent);

-- workload: calendar without gaps
select day::date, count(t.id) from generate_series(timestamptz '2025-01-01', '2025-12-31', '1 day') day
  left join ticket t on date_trunc('day', opened) = day group by 1 order by 1;

-- workload: neighbours in a window
select max(gap), sum(tile) from (select opened - lag(opened) over w gap, ntile(4) over w tile from ticket
  window w as (partition by company_id order by opened)) w;

-- workload: moving frames
select sum(mean), sum(peak) from (select avg(cost) over w mean, max(priority) over w peak from ticket where id % 2 = 0
  window w as (order by id rows between 9 preceding and current row)) w;

-- workload: frames by time
select max(n) from (select count(*) over (partition by priority order by opened range interval '1 day' preceding) n from ticket) w;

-- workload: recursion up a tree
with recursive up as (select id start, owner_id from company union all select start, c.owner_id from up join company c on c.id = up.owner_id)
  select count(*) from up;

-- workload: recursion over a graph with cycles
with recursive reached (id) as (values (1::bigint) union select e.person_id from reached r join ticket t on t.person_id = r.id
  join effort e on e.ticket_id = t.id and e.step = 3) select count(*) from reached;

-- workload: recursion that skips through an index
with recursive seen as (select min(person_id) id from ticket union all
  select (select min(person_id) from ticket where person_id > seen.id) from seen where id is not null) select count(*) from seen;

-- workload: sample
select count(*) > 0 from ticket tablesample bernoulli (20);
