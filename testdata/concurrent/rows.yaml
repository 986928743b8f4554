# What server/tests/cluster/concurrent plays on PostgreSQL and on ShardDB. Patterns are regular expressions for a whole text.
# A history is named schedule/schema/level/statement/…

# Kinds of keys and constraints. `id` and `code` begin equal, so that a statement fits whichever is referenced.
# `rows` runs after `reset`, and `session` in each session.
schemas:
  primary:
    tables: |
      CREATE TABLE parent (id int PRIMARY KEY, code int UNIQUE, v int, n int, during int4range); CREATE INDEX ON parent (v);
      CREATE TABLE child (id int PRIMARY KEY, ref int REFERENCES parent, n int); CREATE INDEX ON child (ref);
      CREATE TABLE note (n int)
    rows: &children INSERT INTO child VALUES (1, 1, 0), (2, 2, 0)
  unique:
    tables: |
      CREATE TABLE parent (id int PRIMARY KEY, code int UNIQUE, v int, n int, during int4range); CREATE INDEX ON parent (v);
      CREATE TABLE child (id int PRIMARY KEY, ref int REFERENCES parent (code) ON DELETE CASCADE ON UPDATE CASCADE, n int);
      CREATE INDEX ON child (ref); CREATE TABLE note (n int)
    rows: *children
  deferred:
    tables: |
      CREATE TABLE parent (id int PRIMARY KEY, code int UNIQUE INITIALLY DEFERRED, v int, n int, during int4range,
                           EXCLUDE USING gist (during WITH &&) INITIALLY DEFERRED);
      CREATE TABLE child (id int PRIMARY KEY, ref int REFERENCES parent INITIALLY DEFERRED, n int);
      CREATE TABLE note (n int)
    rows: &unattached INSERT INTO child VALUES (1, NULL, 0), (2, NULL, 0)
  keyless:
    tables: |
      CREATE TABLE parent (id int UNIQUE, code int, v int, n int, during int4range, EXCLUDE USING gist (during WITH &&));
      CREATE TABLE child (id int UNIQUE, ref int REFERENCES parent (id) ON DELETE SET NULL ON UPDATE RESTRICT, n int);
      CREATE TABLE note (n int)
    rows: *children
  partitioned:
    tables: |
      CREATE TABLE parent (id int PRIMARY KEY, code int, v int, n int, during int4range, UNIQUE (code, id)) PARTITION BY RANGE (id);
      CREATE TABLE low PARTITION OF parent FOR VALUES FROM (0) TO (100); CREATE TABLE high PARTITION OF parent DEFAULT;
      CREATE TABLE child (id int PRIMARY KEY, ref int, n int, code int GENERATED ALWAYS AS (ref) STORED,
                          FOREIGN KEY (code, ref) REFERENCES parent (code, id) ON DELETE CASCADE);
      CREATE TABLE note (n int)
    rows: *unattached
  spilled:
    tables: |
      CREATE TABLE parent (id int PRIMARY KEY, code int UNIQUE, v int, n int, during int4range); CREATE INDEX ON parent (v);
      CREATE TABLE child (id int PRIMARY KEY, ref int REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE, n int);
      CREATE TABLE note (n int)
    rows: *unattached
    session: SET sharddb.transaction_spill_bytes = 1

# Indexes are used although the tables are tiny, and give both servers the same order of rows.
session: SET enable_seqscan = off; SET enable_bitmapscan = off; SET jit = off; SET deadlock_timeout = '20ms'
reset: |
  DELETE FROM note; DELETE FROM child; DELETE FROM parent;
  INSERT INTO parent VALUES (1, 1, 1, 0, '[1,2)'), (2, 2, 2, 0, '[2,3)')
final_rows: SELECT 'parent', * FROM parent; SELECT 'child', * FROM child; SELECT 'note', * FROM note; SELECT 'v', v FROM parent WHERE v > 0
# Has to find nothing after a history that went otherwise than on PostgreSQL.
corruption: SELECT problem FROM sharddb.check('parent') UNION SELECT problem FROM sharddb.check('child')
# Runs after the splits. Neighbouring ranges get different leaders.
cluster_setup: |
  SELECT sharddb.set_setting('gc.retention_ms', '10s');
  SELECT sharddb.transfer_leader(range_id, range_id % 3 + 1) FROM sharddb.ranges WHERE cardinality(replicas) = 3
# After this long, a statement that neither ends nor shows its wait is a finding.
stall_seconds: 60

# $row is 1 unless the step says otherwise. $new is a number that no other step has.
statements:
  read: SELECT * FROM parent WHERE id = $row
  read_by_index: SELECT id FROM parent WHERE v = $row
  read_join: SELECT p.n, c.id FROM parent p JOIN child c ON c.ref = p.id WHERE p.id = $row
  read_failing: SELECT count(*) FROM parent WHERE id <= $row AND 1 / n > 0

  lock_key_share: SELECT * FROM parent WHERE id = $row FOR KEY SHARE
  lock_key_share_by_code: SELECT * FROM parent WHERE code = $row FOR KEY SHARE
  lock_share: SELECT * FROM parent WHERE id = $row FOR SHARE
  lock_no_key_by_index: SELECT * FROM parent WHERE v = $row FOR NO KEY UPDATE
  lock_update: SELECT * FROM parent WHERE id = $row FOR UPDATE
  try_nowait: SELECT * FROM parent WHERE id = $row FOR NO KEY UPDATE NOWAIT
  try_skip_locked: SELECT id FROM parent WHERE id > 0 ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED

  update: UPDATE parent SET n = n + 1 WHERE id = $row RETURNING n
  update_by_index: UPDATE parent SET v = $new WHERE v = $row RETURNING id
  update_all_columns: UPDATE parent SET id = $row, code = $row, during = during, n = n + 1 WHERE id = $row
  update_all_rows: UPDATE parent SET n = n + 10 WHERE id > 0 AND n = 0
  update_code: UPDATE parent SET code = $new WHERE code = $row
  update_id: UPDATE parent SET id = $new WHERE id = $row
  update_period: UPDATE parent SET during = int4range($new, $new + 1) WHERE id = $row
  update_overlap: UPDATE parent SET during = '[1,3)' WHERE id = $row
  update_code_by_merge: MERGE INTO parent USING (VALUES ($row)) s (k) ON code = k WHEN MATCHED THEN UPDATE SET code = $new
  delete_by_merge: MERGE INTO parent USING (VALUES ($row)) s (k) ON id = k WHEN MATCHED AND n < 0 THEN UPDATE SET n = 0 WHEN MATCHED THEN DELETE
  update_join: UPDATE parent p SET n = p.n + c.id FROM child c WHERE c.id = p.id AND c.id = $row RETURNING p.n
  delete: DELETE FROM parent WHERE id = $row
  delete_by_index: DELETE FROM parent WHERE v = $row RETURNING *

  insert: INSERT INTO parent VALUES ($row + 2, $row + 2, $row, 0, int4range($row + 2, $row + 3))
  insert_same_id: INSERT INTO parent VALUES ($row, $new, $new, 0, NULL)
  insert_same_code: INSERT INTO parent VALUES ($new, $row, $new, 0, NULL)
  insert_overlap: INSERT INTO parent VALUES ($new, $new, $new, 0, int4range($row, $row + 1))
  insert_free_code: INSERT INTO parent VALUES ($new, $row + 2, $new, 0, NULL)
  insert_free_period: INSERT INTO parent VALUES ($new, $new, $new, 0, int4range($row + 2, $row + 3))
  upsert: INSERT INTO parent VALUES ($row, $row, $row, 0, NULL) ON CONFLICT (id) DO UPDATE SET n = parent.n + 1 RETURNING n
  upsert_any: INSERT INTO parent VALUES ($new, $row, $new, 0, int4range($row, $row + 1)) ON CONFLICT DO NOTHING
  upsert_nothing: INSERT INTO parent VALUES ($row, $row, $row, 0, NULL) ON CONFLICT (id) DO NOTHING
  merge: MERGE INTO parent USING (VALUES ($row)) s (k) ON id = k WHEN MATCHED THEN UPDATE SET n = n + 1 WHEN NOT MATCHED THEN INSERT VALUES (k, k, k, 0)

  child_insert: INSERT INTO child VALUES ($new, $row, 0)
  child_of_new: INSERT INTO child VALUES ($new, $row + 2, 0)
  child_move: UPDATE child SET ref = $row WHERE id = 3 - $row
  child_update: UPDATE child SET ref = ref, n = n + 1 WHERE id = $row
  child_delete: DELETE FROM child WHERE ref = $row

  # Two rows in one statement, in an order that it states.
  both_lock: SELECT id FROM parent WHERE id > 0 ORDER BY id FOR UPDATE
  both_lock_down: SELECT id FROM parent WHERE id > 0 ORDER BY id DESC FOR UPDATE
  both_lock_sorted: SELECT id FROM parent WHERE id > 0 ORDER BY -code FOR NO KEY UPDATE
  both_share_down: SELECT id FROM parent WHERE code > 0 ORDER BY code DESC FOR SHARE
  both_lock_join: SELECT p.id FROM parent p JOIN child c ON c.id = p.id ORDER BY -c.id FOR UPDATE
  both_update_sorted: UPDATE parent SET n = n + 1 WHERE id = ANY (ARRAY(SELECT id FROM parent WHERE id > 0 ORDER BY -id FOR UPDATE))
  both_upsert: INSERT INTO parent VALUES (1, 1, 1, 0, NULL), (2, 2, 2, 0, NULL) ON CONFLICT (id) DO UPDATE SET n = parent.n + 1
  both_upsert_down: INSERT INTO parent VALUES (2, 2, 2, 0, NULL), (1, 1, 1, 0, NULL) ON CONFLICT (id) DO UPDATE SET n = parent.n + 1
  both_insert_down: INSERT INTO parent VALUES (4, 4, 2, 0, NULL), (3, 3, 1, 0, NULL)
  both_insert_nothing_down: INSERT INTO parent VALUES (4, 4, 2, 0, NULL), (3, 3, 1, 0, NULL) ON CONFLICT (id) DO NOTHING
  both_children_down: INSERT INTO child VALUES ($new, 2, 0), (100 + $new, 1, 0)

  # More keys than a read set keeps apart, of two tables.
  scattered: DO 'BEGIN PERFORM FROM note; FOR k IN 1..420 LOOP PERFORM FROM parent WHERE id = ANY (ARRAY(SELECT generate_series(20 * k, 20 * k + 18, 2))); END LOOP; END'

  advisory: SELECT pg_advisory_xact_lock($row)
  advisory_shared: SELECT pg_advisory_xact_lock_shared($row)
  advisory_try: SELECT pg_try_advisory_xact_lock($row)
  advisory_try_shared: SELECT pg_try_advisory_xact_lock_shared($row)

# A step names its session, or several that send at the same moment. $1 is the statement of the first slot, and $1@2 the same
# on row 2. The steps of a session that waits are put off. `linger` outlasts the delay of the deadlock detector.
# `make test` plays `sample` histories, and `make concurrent` all, or `limit`. A race across ranges is played `repeats` more times.
# `schemas` chooses among those above. With `is_fifo`, waiters have to get their turns in the order of their arrival.
schedules:
  # Pairs in two sessions.
  commit:
    slots: [&locking '(lock|update|delete|insert|upsert|merge|child).*', &any '(read|lock|try|update|delete|insert|upsert|merge|child).*']
    levels: &all [committed, repeatable, serializable]
    steps: [ab BEGIN, a $1, b $2, a COMMIT, b COMMIT]
    sample: 150
  rollback:
    slots: [*locking, *locking]
    levels: [committed]
    steps: [ab BEGIN, a SAVEPOINT s, a $1, b $2, a ROLLBACK TO s, b COMMIT, a ROLLBACK]
    sample: 40
  autocommit:
    slots: [*locking, *any]
    levels: [committed]
    steps: [a BEGIN, a $1, b $2, a COMMIT]
    sample: 60
  snapshot:
    slots: [&writing '(update|delete|insert|upsert|merge|child).*', *any]
    levels: *all
    steps: [a BEGIN; TABLE note, b $1, a $2, a COMMIT]
    sample: 60

  # b comes before a because of `note`, so b must not change what a has seen.
  skew:
    slots: [&reading '(read|lock|update|delete|insert|upsert|merge|child).*', *writing]
    levels: [serializable]
    steps: [a BEGIN, a $1, b BEGIN; TABLE note, b $2, b COMMIT, a INSERT INTO note VALUES (1), a COMMIT]
    sample: 40
  caught:
    slots: [*reading, *writing]
    levels: [serializable]
    steps: [a BEGIN; SAVEPOINT s, a $1, a ROLLBACK TO s, b BEGIN; TABLE note, b $2, b COMMIT, a INSERT INTO note VALUES (1), a COMMIT]
    sample: 40
  rewrite:
    slots: ['(read|lock).*', 'update|delete|insert']
    levels: [serializable]
    steps: [a BEGIN; SAVEPOINT s, a $1, a ROLLBACK TO s, c ALTER TABLE parent ALTER n TYPE int USING n + 0,
            b BEGIN; TABLE note, b $2, b COMMIT, a INSERT INTO note VALUES (1), a COMMIT]
    undoes_splits: true
    sample: 5

  unrelated:
    slots: [scattered, 'child_.*']
    levels: [serializable]
    steps: [a BEGIN, a $1, b $2, a INSERT INTO note VALUES (1), a COMMIT]
    sample: 3

  # a takes two rows one by one, and b both at once. They deadlock only if their orders differ.
  descending:
    slots: [&single 'lock_update|update|delete|upsert|insert', 'both.*']
    levels: [committed]
    steps: [ab BEGIN, a $1@2, b $2, a $1, a COMMIT, b COMMIT]
    sample: 20
  ascending:
    slots: [*single, 'both.*']
    levels: [committed]
    steps: [ab BEGIN, a $1, b $2, a $1@2, a COMMIT, b COMMIT]
    sample: 10

  # Advisory locks: a queue, a holder that asks again, two locks, and a lock beside a row.
  turns:
    slots: [&advisory 'advisory(_shared)?', *advisory, &trying 'advisory.*', *trying]
    schemas: primary
    levels: [committed]
    steps: [abcd BEGIN, a $1, b $2, c $3, d $4, a COMMIT, b COMMIT, c COMMIT, d COMMIT]
    is_fifo: true
    sample: 12
  again:
    slots: [*advisory, *advisory, *advisory, *trying]
    schemas: primary
    levels: [committed]
    steps: [abc BEGIN, a $1, b $2, c $3, a $4, a COMMIT, b COMMIT, c COMMIT]
    is_fifo: true
    sample: 6
  ring:
    slots: [*advisory, 'advisory(_shared)?|update', *advisory, *advisory]
    schemas: primary
    levels: [committed]
    steps: [abc BEGIN, a $1, c $2@2, b $3, c $4, a $2@2, a COMMIT, b COMMIT, c COMMIT]
    is_fifo: true
    sample: 3

  # Pairs as one transaction, which several sessions run.
  alone:
    slots: [*writing, *writing]
    levels: [committed]
    steps: [a BEGIN, a $1, a $2, a COMMIT]
    sample: 40
  lockstep:
    slots: [*locking, *locking]
    levels: [committed]
    steps: [ab BEGIN, a $1, b $1, a $2, b $2, ab COMMIT]
    sample: 40
  crossed:
    slots: [*locking, *locking]
    levels: [committed]
    steps: [ab BEGIN, a $1, b $1@2, a $2@2, b $2, ab COMMIT]
    repeats: 3
    sample: 30
  convoy:
    slots: [*locking, *locking]
    levels: [committed]
    steps: [abc BEGIN, a $1, a $2, b $1, b $2, c $1, c $2, linger, a COMMIT, b COMMIT, c COMMIT]
    sample: 20

  # Triples.
  stale:
    slots: [&keyed 'delete.*|insert_same.*|update(_by_index|_code|_id)?|upsert', *keyed, *keyed]
    levels: [repeatable]
    steps: [a BEGIN; TABLE note, b $1, a $2, a $3, a COMMIT]
    sample: 40
  upgrade:
    slots: [*locking, *locking, *reading]
    levels: *all
    steps: [ab BEGIN, a $1, b $2, a $3, a COMMIT, b COMMIT]
    limit: 4000
    sample: 40
  queue:
    slots: [*locking, *locking, *locking]
    levels: [committed]
    steps: [abcd BEGIN, a $1, b $2, c $2, d $3, a COMMIT, b COMMIT, c COMMIT, d COMMIT]
    limit: 3000
    sample: 0

# Histories that have shown a defect. `make test` plays them beside its sample.
regressions:
  - convoy/primary/committed/child_insert/update
  - lockstep/primary/committed/child_insert/update_all_columns
  - queue/primary/committed/lock_update/update/child_insert
  - queue/keyless/committed/update_period/delete/upsert_any
  - crossed/primary/committed/update/child_insert
  - crossed/deferred/committed/update_by_index/lock_key_share
  - commit/unique/committed/lock_update/child_insert
  - commit/unique/committed/update_code/lock_key_share_by_code
  - alone/deferred/committed/update_overlap/update_id
  - autocommit/deferred/committed/insert/insert
  - upgrade/spilled/committed/child_insert/update_code/update
  - skew/primary/serializable/lock_key_share/update
  - caught/primary/serializable/delete/child_delete
  - caught/primary/serializable/read_failing/update
  - rewrite/primary/serializable/read/update
  - stale/unique/repeatable/delete/insert_same_id/delete_by_index
  - commit/primary/committed/child_delete/delete
  - alone/keyless/committed/insert/insert
  - commit/deferred/serializable/insert_overlap/update_overlap
  - lockstep/primary/committed/update_all_rows/lock_key_share_by_code
  - upgrade/spilled/committed/child_insert/update_code_by_merge/update
  - upgrade/spilled/committed/child_insert/delete_by_merge/update
  - skew/deferred/serializable/update_id/insert_overlap
  - upgrade/deferred/committed/child_of_new/delete/child_move
  - unrelated/primary/serializable/scattered/child_update
  - descending/primary/committed/update/both_lock_down
  - descending/unique/committed/update/both_lock_sorted
  - descending/partitioned/committed/upsert/both_share_down
  - descending/primary/committed/upsert/both_upsert_down
  - descending/primary/committed/insert/both_insert_down
  - ascending/unique/committed/update/both_lock_join
  - descending/unique/committed/lock_update/both_children_down
  - turns/primary/committed/advisory_shared/advisory/advisory_shared/advisory_try_shared
  - turns/primary/committed/advisory/advisory/advisory_shared/advisory
  - ring/primary/committed/advisory_shared/update/advisory_shared/advisory
  - ring/primary/committed/advisory_shared/advisory/advisory/advisory_shared

# Differences that a row of testdata/differences admits in the words of `manual`, if its class covers them. A finding reads
# `history OneRange|SplitRanges statement: PostgreSQL's outcome -> ShardDB's`.
accepted:
  - manual: a statement whose rows reference so many parent rows that their keys spill to disk, which happens at 131,072 at the latest
    findings:
      - '(a|de)scending/spilled/.*/both_children_down .*40P01.*'
  - manual: an INSERT with the unique key of a row that another transaction is changing
    findings:
      - '.*/(update(_by_index|_all_columns|_all_rows|_period|_overlap|_join)?|upsert|merge)\b.* insert_same_(code|id): waits -> 23505'
      - '.*/update_id\b.* insert_same_code: waits -> 23505'
      - '\w+/keyless/.*/update_code.* insert_same_id: waits -> 23505'
  - manual: a transaction that deletes a row and inserts one with the same key
    findings:
      - '\w+/\w+/committed/(.*/)?(delete\w*|update_id)/(.*/)?(insert_same_\w+|upsert\w*|merge) \w+ ((lock|update|delete)\w*: none -> \w+|child_\w+: 23503 -> rows|merge: 23505 -> rows)'
      - '\w+/\w+/(repeatable|serializable)/delete\w*/.*/(insert_same_\w+|upsert\w*|merge) \w+ (child_|lock_key_share)\w*: 40001 -> rows'
  - manual: a foreign key check above READ COMMITTED, if another unique key of the parent has changed
    findings:
      - '\w+/\w+/(repeatable|serializable)/(.*/)?update_(code\w*|id)/.* (child_\w+|COMMIT): 40001 -> (rows|none)'
      - '\w+/deferred/(repeatable|serializable)/(.*/)?child_\w+/(.*/)?update_code.* COMMIT: 40001 -> none'
  - manual: a deferred foreign key check above READ COMMITTED, if the transaction has itself inserted the parent's key
    findings:
      - 'upgrade/deferred/(repeatable|serializable)/child_(insert|move)/(delete\w*/(insert_same_id|upsert\w*) \w+ COMMIT: 40001 -> none|update_id/(insert_same_id|upsert\w*) \w+ COMMIT: 40001 -> 23505)'
  - manual: a foreign key check or FOR KEY SHARE above READ COMMITTED, if the row was updated under FOR UPDATE
    findings:
      - 'upgrade/\w+/(repeatable|serializable)/lock_update\w*/\w+/(update(_by_index|_all_columns|_all_rows|_period|_overlap|_join)?|upsert|merge) \w+ (child_\w+|lock_key_share\w*|COMMIT): 40001 -> (rows|none)'
  - manual: a deferred unique or exclusion constraint that two open transactions violate together
    findings:
      - '\w+/deferred/.*insert_(same_code|free_).*: (waits|40P01) -> (rows|none|23505|23503|23P01)'
      - '(queue/deferred/.*|\w+/deferred/.*_overlap/.*)_overlap.* COMMIT: waits -> none'
      - '(lockstep|crossed)/deferred/.*insert_free_.* COMMIT: (none -> (23505|23P01)|(23505|23P01) -> none)'
  - manual: an UPDATE that keeps the values of a deferred unique or exclusion constraint
    findings:
      - '\w+/deferred/.*(_overlap/.*update_(code|id)|update_(code\w*|id)/.*_overlap).*: (waits|40P01) -> (rows|none|23P01)'
  - manual: a foreign key check above READ COMMITTED, if its parent is partitioned
    findings:
      - '\w+/partitioned/(repeatable|serializable)/.* child_\w+: (23503 -> 40001|rows -> 23503)'
  - manual: a row that violates an exclusion constraint with both a committed row and one of an open transaction
    findings:
      - '\w+/deferred/.*_overlap.*: (waits -> 23P01|40P01 -> (rows|none|23P01))'
  - manual: a write at READ COMMITTED that has waited for a row which it found through a join, a sort, a subquery or a user-defined function
    findings:
      - '\w+/\w+/committed/.*child_.* update_join: rows -> none'
      - '\w+/\w+/committed/.*(insert_same_|upsert|/merge).* \w+_by_merge: none -> \w+'
  - manual: ON CONFLICT DO NOTHING on an exclusion constraint above READ COMMITTED
    findings:
      - '\w+/keyless/(repeatable|serializable)/.* upsert_any: 40001 -> none'
  - manual: ON CONFLICT DO UPDATE above READ COMMITTED that waits for a locked row
    findings:
      - 'upgrade/\w+/(repeatable|serializable)/lock_(share|no_key_by_index|update)/upsert/(delete\w* \w+ upsert: 40001 -> rows|update_id \w+ upsert: 40001 -> (rows|23505))'
  - manual: a second UPDATE of a row in one transaction that keeps its foreign key
    findings:
      - 'upgrade/\w+/\w+/child_update/\w+/child_update \w+ (child_update: (waits|40P01) -> rows|(update|delete)\w*: 40P01 -> waits)'
