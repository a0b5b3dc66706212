CREATE TABLE t (id serial PRIMARY KEY, i int, big bigint, n numeric(10,2), f double precision,
  s text, v varchar(9), ok boolean, d date, ts timestamp, tz timestamp with time zone, tm time,
  iv interval, u uuid, raw bytea, j jsonb, a int[])
CREATE TABLE w (id bigserial PRIMARY KEY, i int, n numeric(16,2), d date, ts timestamp(3),
  tz timestamptz, ok bool, u uuid, raw bytea, iv interval, v varchar(3), j jsonb, k smallint UNIQUE)
INSERT INTO t VALUES (DEFAULT, 7, 9007199254740993, 19.99, 0.5, 'tea', 'Tea', 't', '2026-03-01',
  '2026-03-01T10:00:00Z', '2026-03-01 11:00:00+01', '10:00', '1 day',
  'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11', '\x00ff', '{"a":7,"ok":true,"list":[1,2]}', '{1,2}'),
  (DEFAULT, -3, 1, 0.1, -2.25, 'a_b', '7', false, '2024-02-29', '2024-02-29 23:59:59.5',
  '2026-03-29 01:30:00Z', '23:59:59.25', '1 mon 90 min', '00000000-0000-0000-0000-000000000001',
  'tea', '{"a": 7}', ARRAY[7]),
  (DEFAULT, 42, -1, 10, 2.5, '', 'true', 'yes', '2026-01-31', '2026-01-31', '2025-12-31 23:00-05',
  '00:00', '-36 hours', NULL, '', '{"a": "42", "ok": null}', '{}')
INSERT INTO t VALUES (DEFAULT)
SELECT * FROM t ORDER BY id

-- Money
SELECT sum(n)::text, sum(n * i)::text, (max(n) - 0.09)::text, avg(n), sum(big) FROM t
SELECT count(*) FROM t HAVING sum(n) = $1 -- with 30.09
SELECT n / 4, i / 4, i / 4.0 FROM t ORDER BY id
INSERT INTO w (n) VALUES (1.005), ('2.675'), ($1), (1 / 3.0) RETURNING n::text -- with 0.125

-- What is refused
INSERT INTO w (i) VALUES (2147483648)
INSERT INTO w (i) VALUES ($1) -- with 2147483648
INSERT INTO w (i) SELECT big FROM t
INSERT INTO w (i) VALUES ('seven')
INSERT INTO w (n) VALUES (1e15)
INSERT INTO w (v) VALUES ('four')
INSERT INTO w (v) VALUES ($1) -- with four
INSERT INTO w (d) VALUES ('2026-02-30')
INSERT INTO w (ts) VALUES ('soon')
INSERT INTO w (u) VALUES ($1) -- with 7
INSERT INTO w (j) VALUES ('{')
INSERT INTO w (absent) VALUES (1)
INSERT INTO w (k) VALUES (1), (1)
SELECT i * 2147483647 FROM t
SELECT i / 0 FROM t
SELECT s::int FROM t
SELECT id FROM t WHERE ok = 'perhaps'
SELECT id FROM t, w
SELECT ts + 1 FROM t
SELECT tz AT TIME ZONE 'Mars/Olympus' FROM t

-- Forms of queries
SELECT 1, 1 + 1, 'a', true, NULL, 3000000000, $1, $2::int, $$it's$$, E'\x41\n\'\u00e9' -- with a|2
SELECT DISTINCT ON (ok) ok, id, n AS price FROM t ORDER BY ok, price DESC LIMIT 2
SELECT id FROM t ORDER BY id OFFSET 1 ROWS FETCH FIRST 2 ROWS ONLY
SELECT id FROM t ORDER BY id OFFSET $1 -- with 3
SELECT id FROM t ORDER BY id FETCH FIRST ROW ONLY
(SELECT d FROM t WHERE id = 1) UNION ALL (SELECT d FROM t WHERE id = 2) ORDER BY 1
SELECT d FROM t UNION SELECT ts FROM t UNION SELECT $1 ORDER BY 1 -- with 2026-03-01T00:00:00
SELECT * FROM (VALUES (1, 'a'), (2, 'b')) AS v (n, s) WHERE n > $1::int -- with 1
SELECT * FROM generate_series(1, 7, 3)
SELECT day::date, count(t.id) FROM generate_series(DATE '2026-02-28', '2026-03-02', '1 day') day
  LEFT JOIN t ON t.d = day GROUP BY 1 ORDER BY 1
SELECT id, unnest(a) FROM t ORDER BY 1, 2
SELECT id, x.* FROM t, unnest(a) WITH ORDINALITY AS x (v, place) ORDER BY 1, 3
SELECT * FROM unnest($1::int[], $2::text[]) AS x (a, b) -- with {1,2}|{"a b",NULL}
SELECT e ->> 'k' FROM jsonb_array_elements('[{"k": 1}, {"k": "x"}]') e
SELECT id FROM t WHERE tz = ANY ($1) OR u = ANY ($2) OR raw = ANY ($3) ORDER BY id
  -- with {2026-03-01T10:00:00Z}|{}|{tea}
SELECT array_agg(s ORDER BY id), string_agg(v, ',' ORDER BY id), bool_and(ok), bool_or(ok) FROM t
SELECT json_agg(q) FROM (SELECT id, ok, tz, j, a, n FROM t WHERE id < 3 ORDER BY id) q
SELECT coalesce(json_agg(i), '[]'), array_agg(i) FROM t WHERE false
SELECT json_build_object('all', json_agg(ok ORDER BY id)), to_json(min(s)) FROM t
SELECT sum(n) OVER (ORDER BY id), lag(d) OVER w, rank() OVER w FROM t WINDOW w AS (ORDER BY d)
  ORDER BY id
SELECT a.id, b.id FROM t a LEFT JOIN t b ON b.id = a.id + 2 ORDER BY b.id, a.id
SELECT * FROM (SELECT id, d FROM t) a JOIN (SELECT ok, id FROM t) b USING (id) ORDER BY id
SELECT ok, count(*) FROM t GROUP BY ok ORDER BY count DESC, ok
SELECT q.count FROM (SELECT count(*) FROM t) q
SELECT 1 - -1::int, 2 * CAST(i + 1 AS bigint), 1-'-1'::int, 2 ^ 3 FROM t WHERE id = 1
SELECT 'n' || id + 1, id * 2 || 'x' FROM t -- differs: SQLite's || binds first, so it is refused
SELECT j -> 'list' ->> 0, j ->> 'a' || '!', j['list'] FROM t ORDER BY id
SELECT id FROM t WHERE j ->> 'a' = $1 AND j -> 'ok' = 'true' -- with 7
SELECT id FROM t WHERE EXISTS (SELECT FROM t u WHERE u.d > t.d) ORDER BY id FOR UPDATE
SELECT INTERVAL '2' day, TIMESTAMP WITH TIME ZONE '2026-03-01 10:00+01', 'infinity'::date > current_date
SELECT id FROM t WHERE (ok) IS NOT TRUE AND ($1::date IS NULL OR d < $1) ORDER BY id -- with 2026-01-01
SELECT id FROM t WHERE d IN (SELECT ts FROM t) AND ts IN (SELECT d FROM t)
SELECT t.id, x.* FROM t LEFT JOIN LATERAL (SELECT u.*, (f / 3)::text FROM t u WHERE u.id > t.id
  ORDER BY id LIMIT 2) x ON true ORDER BY 1, 2

-- Forms of changes
INSERT INTO w AS x (k, n) VALUES (5, 1), (6, 2) ON CONFLICT (k) DO NOTHING RETURNING x.k
INSERT INTO w (k, n) VALUES (5, $1) ON CONFLICT ON CONSTRAINT w_k_key
  DO UPDATE SET n = w.n + excluded.n / 3 RETURNING w.n::text -- with 1
INSERT INTO w (k) SELECT id FROM t ON CONFLICT DO NOTHING
UPDATE w x SET (d, ok) = ($1, $2), n = DEFAULT FROM t WHERE t.id = x.k AND t.d = $1
  RETURNING x.d, x.ok -- with 2026-03-01|true
WITH old AS (SELECT 2 AS k) UPDATE w SET tz = '2026-03-01T10:00+01' WHERE k IN (SELECT k FROM old)
DELETE FROM w USING t WHERE t.id = w.k AND t.ok
INSERT INTO w (n, d) SELECT * FROM (VALUES (1.005, TIMESTAMP '2026-03-01 10:00')) v RETURNING n, d::text
UPDATE w SET (i, d) = (SELECT 1.7, tz FROM t WHERE id = 1) WHERE k = 5 RETURNING i, d = '2026-03-01'
SELECT unnest(a), count(*) FROM t GROUP BY 1 ORDER BY 1

SELECT $1, length($2), CAST($3 AS text), has_table_privilege($4, 'select') -- with a|b|c|t
SELECT $1, length($2), CAST($3 AS text) -- with a|b|c
SELECT make_time(extract(hour FROM tm)::integer, 5, 1.5) FROM t ORDER BY id
BEGIN READ ONLY
WITH x AS (SELECT 1) SELECT * FROM x
DELETE FROM t
ROLLBACK
SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY
DROP TABLE t
SELECT nextval('t_id_seq')
BEGIN
SET TRANSACTION ISOLATION LEVEL SERIALIZABLE, READ WRITE
DELETE FROM t WHERE false
COMMIT
WITH x AS (SELECT 1) DELETE FROM t
RESET default_transaction_read_only
-- What differs
SELECT pg_try_advisory_xact_lock_shared(1) -- differs: shared advisory locks are refused
SELECT unnest(ARRAY[1, 2]), count(*) FROM t -- differs: rows are made before grouping, so it is refused
SELECT 1 / 0 -- differs: without a type of PostgreSQL's it is NULL, as in SQLite
SELECT 0.1 + 0.2 -- differs: literals alone are floats, as in SQLite
SELECT 'a' LIKE 'A' -- differs: without a type of PostgreSQL's LIKE ignores case, as in SQLite
SELECT CAST(2.7 AS integer) -- differs: without a type of PostgreSQL's CAST truncates, as in SQLite
SELECT upper(s || 'é') FROM t WHERE id = 1 -- differs: upper and lower know ASCII, as in SQLite
SELECT 'a'::char(3) -- differs: char(n) is not padded
SELECT 'NaN'::float8 -- differs: SQLite has no NaN, so it is refused
SELECT 12345678901234567890.12::numeric::text -- differs: a numeric has 15 digits
SELECT id FROM t WHERE i = s -- differs: SQLite compares values of any two types
SELECT s FROM t GROUP BY ok -- differs: SQLite takes a column that is not grouped
SELECT ARRAY[ARRAY[1]] -- differs: arrays have one dimension, others are refused
WITH x AS (DELETE FROM w WHERE false RETURNING k) SELECT * FROM x -- differs: WITH only reads
