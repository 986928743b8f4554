CREATE TABLESPACE west LOCATION '' WITH (regions = 'west');
CREATE TABLE patients (id int PRIMARY KEY, name text) TABLESPACE west;
CREATE TABLE visits (id int PRIMARY KEY, patient int);
SELECT pg_create_logical_replication_slot('pending', 'test_decoding');

-- The changes of the patients are logged in their own storage, and the others in the usual place.
BEGIN;
INSERT INTO patients VALUES (1, 'first');
INSERT INTO visits VALUES (1, 1);
UPDATE patients SET name = 'second';
COMMIT;
