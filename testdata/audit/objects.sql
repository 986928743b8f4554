-- Object auditing, and the settings that shape a line.
CREATE ROLE auditor;
CREATE ROLE payroll ROLE auditor;
CREATE TABLE staff (id int PRIMARY KEY, name text, salary int);
CREATE TABLE bonus (id int, amount int);
CREATE TABLE open (id int);
CREATE VIEW salaries AS SELECT salary FROM staff;
GRANT SELECT (salary), UPDATE (salary) ON staff TO auditor;
GRANT INSERT, DELETE ON bonus TO payroll;
GRANT ALL ON open TO PUBLIC;
INSERT INTO staff VALUES (1, 'ann', 10), (2, 'bob', 20);

SET pgaudit.role = 'auditor';
SELECT name FROM staff;
SELECT name FROM staff WHERE salary > 10;
SELECT count(*) FROM staff;
SELECT salary FROM staff FOR UPDATE;
SELECT * FROM salaries;
SELECT * FROM open, bonus;
SELECT (SELECT max(salary) FROM staff);
UPDATE staff SET name = name;
UPDATE staff SET salary = 30 WHERE id = 2;
INSERT INTO bonus SELECT id, salary FROM staff;
WITH gone AS (DELETE FROM bonus RETURNING id) SELECT * FROM gone;
COPY staff (name) TO STDOUT;
COPY staff TO STDOUT;
COPY bonus FROM STDIN;
1	1
\.

SET pgaudit.log = 'read, write';
SELECT salary FROM staff;
SET pgaudit.log_relation = on;
SELECT salary FROM staff JOIN bonus USING (id);
UPDATE bonus SET amount = salary FROM staff;
SELECT 1;
SELECT count(*) FROM pg_class;
SET pgaudit.log_catalog = off;
SELECT count(*) FROM pg_class;
SELECT count(*) FROM pg_class, open;
SET pgaudit.log_parameter = on;
PREPARE q(int, text, text) AS SELECT salary FROM staff WHERE id = $1 AND name IN ($2, $3);
EXECUTE q(1, 'a,"b', NULL);
SET pgaudit.log_statement_once = on;
SELECT salary FROM staff, bonus;
SET pgaudit.log_statement = off;
SELECT salary FROM staff;
RESET pgaudit.log_statement;
RESET pgaudit.log_relation;
SET pgaudit.log_rows = on;
SELECT salary FROM staff;
UPDATE staff SET name = name WHERE id = 1;
DO $$ BEGIN INSERT INTO open VALUES (1), (2), (3); DELETE FROM open WHERE id > 1; END $$;
TRUNCATE open;

SET ROLE payroll;
SET pgaudit.log = 'none';
RESET pgaudit.role;
ALTER ROLE payroll SET pgaudit.log = 'none';
SELECT * FROM open;
