CREATE SEQUENCE ticket START WITH 1 INCREMENT BY 1 NO MAXVALUE NO CYCLE CACHE 1
CREATE SEQUENCE ticket
SELECT currval('ticket')
SELECT nextval('ticket') FROM generate_series(1, 3)
CREATE SEQUENCE IF NOT EXISTS ticket
SELECT setval('ticket', 40), nextval($1::text), currval('ticket'), lastval() -- with public.ticket
SELECT nextval('absent')
SELECT nextval('t')
-- A key takes it over
CREATE TABLE queue (id integer DEFAULT nextval('ticket'::regclass) PRIMARY KEY, n int)
INSERT INTO queue (n) VALUES (1), (2)
SELECT currval('ticket'), lastval(), nextval('ticket')
ALTER TABLE queue RENAME TO line
ALTER SEQUENCE ticket RENAME TO "Turn"
BEGIN
INSERT INTO line VALUES (DEFAULT, 3) RETURNING id
UPDATE line SET n = 4
SELECT currval('"Turn"'), nextval('"Turn"')
COMMIT
SELECT column_default FROM information_schema.columns WHERE table_name = 'line' ORDER BY 1
SELECT sequence_name, increment FROM information_schema.sequences ORDER BY 1
SELECT sequencename, max_value, cycle FROM pg_sequences WHERE sequencename <> 'Turn' ORDER BY 1
SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace AND reltype > 0 ORDER BY 1
DROP SEQUENCE "Turn"
-- What differs
INSERT INTO line DEFAULT VALUES
INSERT INTO line VALUES (99, 0)
SELECT lastval() -- differs: only the number of the last INSERT is known
INSERT INTO line VALUES (nextval('"Turn"'))
CREATE TABLE second (id int PRIMARY KEY DEFAULT nextval('"Turn"'))
  -- differs: a sequence for several tables is refused
CREATE SEQUENCE dice MAXVALUE 6 CYCLE -- differs: sequences count on from 1 by 1, others are refused
CREATE TABLE keyless (id serial, n int)
INSERT INTO keyless (n) VALUES (1) -- differs: a serial counts only as the key, else it is refused
DROP SEQUENCE IF EXISTS "Turn", dice CASCADE
INSERT INTO line DEFAULT VALUES
DROP TABLE IF EXISTS line, second, keyless
