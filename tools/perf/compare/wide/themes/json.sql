-- Documents as `jsonb`, as `json`, and through SQL/JSON.

-- workload: filter by nested fields
select count(*), sum((payload -> 'ticket' ->> 'cost')::numeric) from webhook
  where payload ->> 'event' <> 'ticket.open' and (payload['ticket']['company']['vip'])::boolean;

-- workload: containment and keys without an index
select count(*) filter (where payload @> '{"changes": [{"field": "f7"}]}'), count(*) filter (where payload ?| array['sent', 'lost']) from webhook;

-- workload: elements of arrays
select change ->> 'field', sum((change -> 'to')::int) from webhook, jsonb_array_elements(payload -> 'changes') change group by 1 order by 1;

-- workload: pairs of objects
select key, count(*), max(jsonb_typeof(value)) from webhook, jsonb_each(payload -> 'ticket') group by 1 order by 1;

-- workload: paths
select count(*) filter (where payload @? '$.changes[*] ? (@.to > 90)'),
  sum(jsonb_array_length(jsonb_path_query_array(payload, '$.changes[*].from'))) from webhook;

-- workload: JSON_TABLE and JSON_VALUE
select field, sum(amount), max(json_value(payload, '$.ticket.priority' returning int))
  from webhook, json_table(payload, '$.changes[*]' columns (field text, amount int path '$.to')) group by 1 order by 1;

-- workload: documents to records
select sum(cost), max(subject) from webhook, jsonb_to_record(payload -> 'ticket') r (id bigint, subject text, cost numeric);

-- workload: rows to documents
select sum(length(row_to_json(t)::text)), count(to_jsonb(t) - 'score') from ticket t where id % 4 = 0;

-- workload: aggregated documents
select sum(length(document::text)) from (select jsonb_object_agg(id, jsonb_build_array(state, cost)) document from ticket
  where id % 2 = 0 group by company_id) d;

-- workload: fields of json text
create table raw as select id, payload::json from webhook;
-- timed
select max(payload ->> 'reference'), sum(json_array_length(payload -> 'changes')) from raw;

-- workload: grouping by documents
select count(*) from (select distinct payload -> 'changes' from webhook) d;

-- workload: documents to the client
select payload from webhook order by id;

-- workload: one field changed in each document
create table inbox (like webhook including all);
insert into inbox select * from webhook where id % 2 = 0;
-- timed
update inbox set payload = jsonb_set(payload #- '{changes,0}', '{ticket,priority}', '9');
-- check
select sum(length(payload::text)) from inbox;

-- workload: a document as a parameter
create table inbox (like webhook including all);
-- parameters
select jsonb_agg(payload order by id) from webhook where id <= :calls * 10 group by id / 50 order by id / 50;
-- timed
insert into inbox select (d #>> '{ticket,id}')::bigint, d from jsonb_array_elements($1::jsonb) d;
-- check
select count(*), sum(length(payload::text)) from inbox;
