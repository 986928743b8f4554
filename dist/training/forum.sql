-- A pgbench script: a login, a page, a reply, and a background job.
\set a random(1, 2000)
\set b random(1, 2000)
\set t random(1, 1000)
SELECT * FROM account WHERE email = :a || '@example.org';
SELECT t.*, c.name FROM topic t JOIN category c ON c.id = t.category_id WHERE t.id = :t;
SELECT p.*, a.name FROM post p JOIN account a ON a.id = p.account_id WHERE p.topic_id = :t ORDER BY p.created_at LIMIT 20;
SELECT count(*) FROM notice WHERE account_id = :a AND NOT seen;
BEGIN;
INSERT INTO post (topic_id, account_id, body) VALUES (:t, :a, 'hello') RETURNING id AS post \gset
UPDATE topic SET posts = posts + 1, updated_at = now() WHERE id = :t;
INSERT INTO notice (account_id, post_id) VALUES (:b, :post);
COMMIT;
INSERT INTO job (body) VALUES ('{"kind": "mail"}');
DELETE FROM job WHERE id = (SELECT id FROM job ORDER BY due FOR UPDATE SKIP LOCKED LIMIT 1) RETURNING body;
