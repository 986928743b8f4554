-- Policies, privileges and views that guard rows.

create table secret (like ticket including all);
insert into secret select * from ticket where id % 2 = 0;
create table membership as select id person_id, company_id from person;
alter table membership add primary key (person_id, company_id);
alter table secret enable row level security;
create policy member on secret to agent using (company_id in
  (select company_id from membership where person_id = current_setting('request.person')::bigint));
create table shared (like secret including indexes);
insert into shared select * from secret where id % 4 = 0;
create function may_see(company int) returns boolean language plpgsql stable as $$
  begin return company % 2 = current_setting('request.person')::int % 2; end $$;
alter table shared enable row level security;
create policy visible on shared to agent using (may_see(company_id));
create view summary with (security_barrier) as select id, state, cost from ticket where priority < 4;
grant usage on schema theme to agent;
grant select on secret, membership, summary to agent;
grant select, update (score) on shared to agent;
analyze secret, membership, shared;

-- workload: policy with a subquery
set role agent;
-- parameters
select 1 + pick(g, :rows / 10) from generate_series(1, :calls / 20) g;
-- timed
select set_config('request.person', $1::text, false);
select count(*), sum(cost) from secret;

-- workload: lookups under a policy
set role agent;
set request.person = 1;
-- parameters
select 2 * pick(g, :rows / 2) from generate_series(1, :calls) g;
-- timed
select subject from secret where id = $1;

-- workload: policy with a function
set role agent;
set request.person = 1;
-- timed
select count(*), sum(cost) from shared;

-- workload: update under a policy
set role agent;
set request.person = 1;
-- timed
update shared set score = score where priority = 1;

-- workload: security barrier
set role agent;
-- timed
select state, sum(cost) from summary where id::text like '%7' group by 1 order by 1;
