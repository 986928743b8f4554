-- The rows of queries in rules are shown where the statement itself shows none.
create table t (a int primary key, b int);
create rule r1 as on insert to t do also select new.a, 'x' as y;
create rule r2 as on insert to t do also select count(*) from t;
insert into t values (1, 1);
insert into t values (2, 1) returning b;
insert into t values (3, 1), (4, 2);
create rule u1 as on update to t do also select old.b as before, new.b as after;
update t set b = 9 where a = 1;
update t set b = 10 where a = 1 returning *;
create rule d1 as on delete to t do instead select old.a as kept;
delete from t where a = 1;
prepare p as insert into t values (5, 4);
execute p;

-- COPY follows no rules.
copy t from stdin;
6	1
\.

-- The setting decides which rules act.
set session_replication_role = replica;
insert into t values (7, 1);
alter table t enable replica rule r1;
insert into t values (8, 1);
alter table t enable always rule r2;
insert into t values (9, 1);
reset session_replication_role;
insert into t values (10, 1);

-- The tag counts no rows of an action of another kind, even if that one returns them.
create table softly (id int, is_gone bool);
insert into softly values (1, false);
create rule soft as on delete to softly do instead update softly set is_gone = true where id = old.id returning softly.*;
delete from softly returning id;
