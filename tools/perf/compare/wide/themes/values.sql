-- The functions, operators and casts of the built-in types.

-- workload: integer and float arithmetic
select sum((id * 31 + priority) % 17 + (id >> 2 & 7)), round(sum(sqrt(score) * ln(score + 1) + sin(score))::numeric, 2) from ticket;

-- workload: numeric arithmetic
select sum(round(cost * 1.19 / (priority + 3), 2)), sum(trunc(cost) % 7), max(width_bucket(cost, 0, 5000, 20)) from ticket;

-- workload: numeric powers
select sum(round(cost * power(1.004, id % 60), 2)), sum(round(sqrt(cost), 3)) from ticket where id % 10 = 0;

-- workload: numbers to text and back
select sum(cost::text::numeric), sum(id::text::bigint), max(score::text), max(to_char(cost, 'FM9G999D00')) from ticket;

-- workload: conditional expressions
select sum(coalesce(nullif(priority, 2), 9)), max(greatest(opened, closed)), count(*) filter (where state in ('open', 'waiting')
  or closed is not distinct from opened) from ticket;

-- workload: cutting and joining text
select max(concat_ws('/', left(subject, 5), substr(subject, 8, 6), btrim(right(subject, 6), '() '))), sum(strpos(subject, 'with')),
  max(format('%s: %L', id, state)) from ticket;

-- workload: case and normal forms
select max(initcap(lower(name || n))), max(translate(name, 'ëéöÓ', 'eeoO')), sum(length(normalize(name || n, nfd)))
  from person, generate_series(1, 4) n;

-- workload: regular expressions that match
select count(*) filter (where subject ~ '\(E[0-9]{2}\)$'), count(*) filter (where subject ~* '^(ba|de).*ing ') from ticket;

-- workload: regular expressions that extract and replace
select max((regexp_match(subject, '(\w+) \(E(\d+)'))[2]), max(regexp_replace(subject, '[aeiou]+', '_', 'g')) from ticket where id % 5 = 0;

-- workload: words of a text
select w, count(*) from article, string_to_table(body, ' ') w group by 1 order by 2 desc, 1 limit 5;

-- workload: arithmetic of dates
select sum(closed - opened), max(age(closed, opened)), count(distinct date_bin('6 hours', opened, '2025-01-01')),
  sum(extract(epoch from closed - opened)) from ticket;

-- workload: dates from text
select max(opened::text::timestamptz), max(to_date(opened::date::text, 'YYYY-MM-DD')), max(make_date(2025, 1 + priority, 1)) from ticket
  where id % 2 = 0;

-- workload: local days
select date_trunc('week', opened, 'America/New_York'), count(*) from ticket group by 1 order by 1;

-- workload: searching arrays
select count(*) filter (where skills && array[n, 40]), count(*) filter (where n = any (skills)), sum(array_position(skills, n))
  from person, generate_series(1, 10) n;

-- workload: building arrays
select max(array_to_string(array_remove(skills || n, 3), ',')), sum(cardinality((skills || skills)[2:4])), max(skills::text)
  from person, generate_series(1, 5) n;

-- workload: ranges and multiranges
select count(*) filter (where tstzrange(opened, closed) && '[2025-05-01,2025-06-01)') from ticket;
select count(*) from (select unnest(range_agg(daterange(day, day + 3))) from effort where step = 1 group by person_id) r;

-- workload: networks
select network(set_masklen(address, 12 + n)), count(*) from person, generate_series(0, 4) n where address << '10.0.0.0/11'
  group by 1 order by 1;

-- workload: bytes and bits
select max(encode(uuid_send(reference), 'hex')), sum(get_byte(convert_to(subject, 'UTF8'), 3)), sum(bit_count(id::bit(24))) from ticket;

-- workload: new UUIDs and random numbers
select count(distinct gen_random_uuid()), count(uuidv7()), count(random()) from generate_series(1, :rows / 2);

-- workload: rows as values
select max(length(t::text)), count(distinct (state, priority)) from ticket t where id % 2 = 0;

-- workload: enums and domains
create domain code as text check (value ~ '^[a-z]+$');
-- timed
select max(tier), count(state::code), count(*) filter (where tier::text = 'team') from ticket join company c on c.id = company_id;

-- workload: geometric types
select count(*) filter (where circle '((30,2500),900)' @> point(score, cost)), round(max(point(score, priority) <-> point '(0,0)')) from ticket;

-- workload: XML
select sum(length((xpath('/t/s/text()', xmlelement(name t, xmlattributes(id), xmlforest(subject as s, cost))))[1]::text))
  from ticket where id % 20 = 0;
