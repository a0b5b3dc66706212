CREATE TYPE urgency AS ENUM ('low', 'medium', 'high')
CREATE TABLE task (id serial PRIMARY KEY, name text, u urgency, n int, price numeric(8,2), f float8,
  ok boolean, at timestamptz, took time, j jsonb, path int[], luck float8 DEFAULT random())
INSERT INTO task (name, u, n, price, f, ok, at, took, j, path) VALUES
  ('Émile Z', 'high', 7, 19.9, 2.5, true, '2024-03-22 13:45:30.5Z', '01:45', '{"a":10,"7":[1,2]}', '{10,2}'),
  ('bob', 'low', -7, 0.5, -0.5, false, '2023-12-31 00:00Z', '23:00', '{"a":-2.5,"7":[]}', '{9}'),
  (NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL),
  ('bob', 'medium', 2, 100, 3, true, '2025-01-11 08:00Z', '00:05', '{"a":9,"z":null}', '{9,1,NULL}')
-- Enums, arrays and documents sort by their values
CREATE VIEW pressing AS SELECT id, u FROM task WHERE u > 'low'
CREATE INDEX calm ON task (id) WHERE u < 'high'
SELECT * FROM pressing ORDER BY u DESC
SELECT u, count(*) FROM task GROUP BY 1 ORDER BY 1
SELECT id FROM task WHERE u >= $1 ORDER BY id -- with medium
SELECT id FROM task WHERE u > 'none'
SELECT u BETWEEN 'low' AND 'medium', (u, id) > ('low', 2), u::text > 'low', greatest(u, 'medium'),
  coalesce(u, 'high') > 'low', u < (SELECT max(u) FROM task), u > ANY (ARRAY['low']::urgency[]),
  rank() OVER (ORDER BY u) FROM task ORDER BY id
SELECT min(u), max(u), string_agg(name, ',' ORDER BY u) FROM task
SELECT path > '{9}', path[2:], path[:1], path[2:2], path[3:1] FROM task ORDER BY task.path
SELECT id, j -> 'a' > '9' FROM task ORDER BY j -> 'a'
SELECT x FROM jsonb_array_elements('[{"b":1},[0,0],[5],true,false,10,-1,-20,2.5,"z",null]') x ORDER BY x
SELECT * FROM (SELECT n, id FROM task) q ORDER BY 1
-- What has no operand to tell by follows the tables
SELECT bool_and(random() BETWEEN 0 AND 1), bool_and(luck BETWEEN 0 AND 1) FROM task
SELECT CAST(count(*) AS decimal) / 8, CAST(sum(CASE WHEN ok THEN 1 ELSE 0 END) AS numeric) / 4 FROM task
SELECT count(n) / (count(*) - 4) FROM task
SELECT id FROM task ORDER BY CASE WHEN ok THEN 1 END, CASE WHEN n < 0 THEN 'a' END DESC, id
SELECT t.id FROM task t LEFT JOIN (SELECT name, count(*) AS k FROM task GROUP BY 1) q USING (name) ORDER BY k, 1
SELECT id FROM task UNION SELECT n FROM task INTERSECT SELECT 7 ORDER BY 1
-- Numbers and aggregates
SELECT coalesce(f, 1) / 2, greatest(f, 5) / 2, ceil(n) / 2, sign(n) / 2 FROM task ORDER BY id
SELECT stddev(n), stddev_pop(price), variance(f), var_pop(n), sum(took), avg(took) FROM task
SELECT stddev(n), var_pop(n), mode() WITHIN GROUP (ORDER BY u) FROM task GROUP BY id ORDER BY id
SELECT percentile_cont($1) WITHIN GROUP (ORDER BY n DESC) FILTER (WHERE ok),
  percentile_disc(0.5) WITHIN GROUP (ORDER BY at), mode() WITHIN GROUP (ORDER BY name) FROM task -- with 0.3
SELECT percentile_cont(2) WITHIN GROUP (ORDER BY n) FROM task
CREATE VIEW middle AS SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY at) AS at FROM task
SELECT at FROM middle
SELECT array_agg(DISTINCT n), jsonb_agg(DISTINCT price), string_agg(DISTINCT name, '|') FROM task
SELECT string_agg(DISTINCT name, '|') FROM task GROUP BY id ORDER BY id
-- Texts and times
SELECT lower(name) LIKE $1, upper(name) LIKE '%' || upper($1), 'BOB' LIKE name FROM task ORDER BY id -- with %émile%
SELECT name ~ '^[[:alpha:] ]+$', name ~ $1, regexp_replace(name, '\W', '', 'g') FROM task ORDER BY id -- with ^\w+ Z
SELECT format('%s %s %s %s %s', price, ok, at, f, path), format('%L', ok), quote_literal(price),
  array_to_string(ARRAY[ok], ',') FROM task ORDER BY id
SELECT to_char(at, 'TMMonth FMDDth, D WW HH12:MI:SS.FF3 a.m. TZH:TZM') FROM task ORDER BY id
SELECT interval '1-2', interval '-1-2', interval '1.1 years', interval '1:30.5', interval '1:02:30.5'
SELECT pg_size_pretty(12::bigint), pg_size_pretty(20000::bigint), pg_size_pretty(123456789::bigint)
SELECT pg_get_functiondef(0)
-- Documents
SELECT j #>> '{7,0}', j #> '{7,-1}', j #>> $1, to_jsonb(j -> 'z') FROM task ORDER BY id -- with {7,1}
SELECT jsonb_set(j, '{q,r}', '1'), jsonb_set(j, '{7,9}', '3'), jsonb_set(j, '{7,-1}', '3'),
  jsonb_set(j, '{q}', '1', false), jsonb_set(j, '{a}', to_jsonb(nullif(n, 7))) FROM task ORDER BY id
SELECT e.*, t.* FROM task, jsonb_each(j) e, jsonb_each_text(j) t ORDER BY id, e.key, t.key
-- Writes
UPDATE task SET n = (SELECT sum(n) FROM task b WHERE b.id <= task.id) RETURNING id, n
UPDATE task t SET (n, f) = (SELECT sum(n), sum(f) FROM task WHERE id <= t.id) WHERE id > 1 RETURNING t.n, f
CREATE TABLE flag (id serial PRIMARY KEY, bits bit(4))
INSERT INTO flag (bits) VALUES ('0011') RETURNING bits::text
-- What differs
SELECT ok = n IN (7) FROM task -- differs: SQLite's = binds first, so it is refused
SELECT max(path) FROM task -- differs: the extremes of arrays are refused
SELECT to_char(at, 'RM') FROM task -- differs: rare patterns of to_char are refused
SELECT date_trunc('hour', at - at) FROM task -- differs: date_trunc of an interval is refused
SELECT '10.0.0.1'::inet << '10.0.0.0/8' -- differs: the operators of networks are refused
SELECT substr(name, -2) FROM task -- differs: a negative start counts from the end, as in SQLite
SELECT (SELECT n FROM task) -- differs: SQLite takes the first row of a subquery
-- A reset
CREATE TABLE step (task int REFERENCES task)
INSERT INTO step VALUES (1)
DROP SCHEMA public
DROP SCHEMA public CASCADE
CREATE SCHEMA public
SELECT count(*) FROM information_schema.tables WHERE table_schema = 'public'
CREATE TYPE urgency AS ENUM ('none')
