ALTER TABLE note ADD title citext;
INSERT INTO history VALUES ('2.0', 'by way of 1.1');
