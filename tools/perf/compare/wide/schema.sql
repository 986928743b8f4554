-- A help desk, which every theme reads and none changes. `ticket` has :rows rows.

-- A number below n that looks random, and is the same on both servers.
create function pick(seed bigint, n bigint) returns int language sql immutable parallel safe return abs(hashint8(seed)::bigint) % n;
create table word (id int primary key, spelling text not null);
insert into word select g, s[1 + g % 16] || s[1 + g / 16 % 16] || case when g >= 256 then s[1 + g / 256] else '' end || e[1 + g % 5]
  from generate_series(0, 4095) g, string_to_array('ba cor de fin gal hu jo ken lim mor nu pel ras sti tor wen', ' ') s,
    string_to_array(',s,ing,ed,er', ',') e;

create type tier as enum ('free', 'team', 'business', 'enterprise');
create table company (id int primary key, name text not null, region text not null, tier tier not null, owner_id int);
create table person (id bigint primary key, company_id int not null, login text not null, name text not null, born date not null,
  address inet not null, skills int[] not null, settings jsonb not null);
create table ticket (id bigint primary key, company_id int not null, person_id bigint not null, state text not null,
  priority smallint not null, opened timestamptz not null, closed timestamptz, subject text not null, cost numeric(10, 2) not null,
  score float8 not null, reference uuid not null);
create table effort (ticket_id bigint, step int, person_id bigint not null, day date not null, minutes int not null,
  primary key (ticket_id, step));
create table article (id int primary key, title text not null, body text not null, labels text[] not null);
create table webhook (id bigint primary key, payload jsonb not null);

insert into company select g, initcap(spelling) || ' Ltd', (array['north', 'south', 'east', 'west', 'abroad'])[1 + g % 5],
    (enum_range(null::tier))[1 + pick(g, 4)], nullif(g / 3, 0)
  from generate_series(1, :rows / 100) g join word on word.id = pick(g, 4096);
insert into person select g, 1 + pick(g, :rows / 100), a.spelling || '.' || g,
    (array['Zoë', 'Adam', 'Éva', 'Björn', 'Mina', 'Óscar', 'li', 'Ruth'])[1 + g % 8] || ' ' || initcap(a.spelling),
    date '1960-01-01' + pick(-g, 15000), inet '10.0.0.0' + pick(g, 1 << 22), array[g % 12, 12 + pick(g, 80), 100 + pick(-g, 900)],
    jsonb_build_object('theme', (array['dark', 'light'])[1 + g % 2], 'page_size', 10 * (1 + g % 10),
      'alerts', jsonb_build_object('mail', g % 3 = 0, 'hour', g % 24))
  from generate_series(1, :rows / 10) g join word a on a.id = pick(g * 7, 4096);
insert into ticket select g, 1 + pick(g, :rows / 100), 1 + pick(-g, :rows / 10),
    case when g % 50 = 0 then 'open' when g % 7 = 0 then 'waiting' when g % 3 = 0 then 'solved' else 'closed' end, pick(g * 3, 5), at,
    case when g % 50 > 0 then at + pick(g, 9000) * interval '1 minute' end,
    initcap(a.spelling) || ' fails with ' || b.spelling || ' (E' || pick(g * 5, 700) || ')', pick(g * 11, 500000) / 100.0,
    pick(g * 13, 4096) / 64.0, md5('ticket' || g)::uuid
  from generate_series(1, :rows) g join word a on a.id = pick(g * 17, 4096) join word b on b.id = pick(g * 19, 512),
    lateral (select timestamptz '2025-01-01' + g * interval '365 days' / :rows) t (at);
insert into effort select id, step, 1 + pick(id * 4 + step, :rows / 10), opened::date + step, 5 + pick(id + step, 240)
  from ticket, generate_series(1, 3) step where step <= id % 4;
insert into article select g, 'How to ' || min(spelling), string_agg(spelling || case when n % 12 = 0 then '.' else '' end, ' ' order by n),
    array['area' || g % 20, 'product' || pick(g, 150), 'v' || g % 7]
  from generate_series(1, :rows / 25) g cross join generate_series(1, 60) n join word on word.id = pick(g * 64 + n, 1 + n * n) group by g;
insert into webhook select id, jsonb_build_object('event', 'ticket.' || state, 'sent', opened, 'reference', reference,
    'ticket', jsonb_build_object('id', id, 'subject', subject, 'priority', priority, 'cost', cost,
      'company', jsonb_build_object('id', company_id, 'vip', company_id % 9 = 0)),
    'changes', (select jsonb_agg(jsonb_build_object('field', 'f' || pick(id + n, 30), 'from', n, 'to', pick(id * n, 100)) order by n)
      from generate_series(1, 1 + id % 6) n))
  from ticket where id <= :rows / 5;

alter table person add unique (login), add foreign key (company_id) references company;
create index on person (company_id);
create index on ticket (person_id);
create index on ticket (company_id, opened);
create index on ticket (priority, opened) where state = 'open';
create index on effort (person_id, day);
create role agent;
vacuum analyze;
