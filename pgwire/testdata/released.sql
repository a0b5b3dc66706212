-- Statements that work in release 8e84b96. released.out is what that prints: psql -XAqe -f released.sql
-- The rows are stored as that release stores them.
SET trivet.dialect = sqlite;
CREATE TABLE log (id INTEGER PRIMARY KEY, ms INT, at TIMESTAMP, secs TIMESTAMP, made DATETIME, day DATE,
  done BOOLEAN, u UUID, doc JSON, n NUMERIC, loose, [key] TEXT, `end` REAL, raw BLOB, name VARCHAR(3));
INSERT INTO log VALUES (1, 1772359200120, '2026-03-01T10:00:00.000Z', 1772359200, '2026-03-01 10:00:00',
  '2026-03-01', 'true', 'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11', '{"n":10,"ok":true}', 7, 1, 'Tea', 1.5, x'00', 'longer'),
  (2, 'none', '2026-03-01T08:00:00.000Z', 1772352000, '2026-03-02T10:00', 'unknown', 'false', 'x', '{"n":9}', 2.5, 'a', NULL, 2, 'text', 'C:\a');
RESET ALL;
SELECT * FROM log;
SELECT id FROM log WHERE at = '2026-03-01T10:00:00.000Z' AND done = 'true' AND u = 'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11';
SELECT id FROM log WHERE at > '2026-03-01T09:00:00Z';
SELECT id FROM log WHERE made = '2026-03-02T10:00' AND day = 'unknown' AND ms = 'none' AND raw = 'text';
SELECT id FROM log WHERE day LIKE '2026-03%' AND day BETWEEN '2026-01' AND '2026-03-99' AND day >= '2026-03';
SELECT max(secs) - min(secs) AS d, sum(ms) * 1000 AS ms, 1000 * 60 * 60 * 24 * 365 AS year, 1 << 40 AS bit FROM log;
SELECT datetime(secs, 'unixepoch') AS a, date(made, '+1 day') AS b, strftime('%Y', at) + 1 AS c, julianday(made) - julianday(day) AS d FROM log;
SELECT id FROM log WHERE doc ->> 'n' > 9 AND doc ->> 'ok' AND doc ->> '$.ok' = 1 AND doc ->> 'ok' = true;
SELECT id FROM log WHERE doc ->> 'ok';
SELECT id FROM log WHERE doc ->> 'n' IN (SELECT value FROM json_each('[9]')) OR doc ->> 'n' = loose + 9;
SELECT id FROM log WHERE doc ->> 'n' > doc ->> 'ok' AND typeof(doc ->> 'n') = 'integer';
SELECT doc ->> 'n' AS x FROM log WHERE x > 9;
SELECT doc ->> 'n' AS x, json_object('n', doc ->> 'n') AS o FROM log ORDER BY x;
SELECT id FROM log ORDER BY doc ->> 'n';
SELECT max(doc ->> 'n') AS a, sum(doc ->> 'n') AS b, max(x) AS c FROM (SELECT doc, doc ->> 'n' AS x FROM log);
SELECT key, n / 2 AS half, 1 / 0 AS z, CAST(n AS INTEGER) AS i, CAST(key AS INT) AS k, CAST(id AS BLOB) AS b FROM log ORDER BY key;
SELECT id FROM log WHERE key LIKE 'tea' OR name LIKE 'C:\%' AND name GLOB '[A-Z]*' AND key ISNULL AND id NOT NULL;
SELECT coalesce(key, 0) AS a, ifnull(nullif(id, 1), 'one') AS b, iif(id = 1, 'x', 2.5) AS c, substr(name, -2) AS d FROM log;
SELECT '-' || id + 0 AS a, id || '' = '1' AS b, 0x10 AS c, 1_000 AS d, ~id AS e, printf('%05d', id) AS f, round(`end`) AS g FROM log;
SELECT count(*), max(id) totalCount, key 'label', id + 1 FROM main.log NOT INDEXED LIMIT 0, 1;
SELECT date alias, user, offset FROM (SELECT 1 AS date, 2 AS user, 3 AS offset);
SELECT j.key, j.value FROM log, json_each(log.doc) j WHERE log.id = 2;
WITH RECURSIVE f(i) AS (VALUES (1) UNION ALL SELECT i * 100000 FROM f LIMIT 4) SELECT max(i) AS i FROM f;
SELECT 1 AS a UNION SELECT 'two' UNION SELECT 2.5 ORDER BY a COLLATE NOCASE DESC;
SELECT date_trunc('day', secs) AS a, extract(hour FROM at) AS b, at::date AS c, made + interval '1 day' AS d, secs + interval '1 hour' AS e FROM log;
SELECT extract(year FROM day) AS y, date_trunc('month', day)::date AS m, day + interval '1 day' AS d FROM log;
SELECT extract(year FROM made) / 10 AS decade, extract(epoch FROM made) - secs AS s FROM log WHERE id = 1;
INSERT OR REPLACE INTO log (id, ms, at, day, doc, name, loose) VALUES (2, 9e18, '2026-03-01T11:00:00.000Z', '2026-03-01 10:00', 'no json', 'longer', '5')
  RETURNING ms, at || day || doc || name AS stored, typeof(loose) AS t;
UPDATE OR IGNORE log SET loose = doc ->> 'n' WHERE id == 1 RETURNING typeof(loose) AS t;
CREATE TABLE kv (k TEXT PRIMARY KEY ON CONFLICT REPLACE, v INT DEFAULT -1 NOT NULL, w ANY AS (v * 2)) STRICT, WITHOUT ROWID;
CREATE TABLE plain (n INT, s VARCHAR(1) DEFAULT word COLLATE NOCASE, big UNSIGNED BIG INT, at DATETIME DEFAULT (datetime('now')), price NUMERIC(8, 2));
CREATE VIEW both AS SELECT k, v / 2 AS half FROM kv ORDER BY k;
CREATE TRIGGER copy INSTEAD OF INSERT ON both BEGIN INSERT INTO kv VALUES (new.k, CASE WHEN new.half THEN new.half * 2 END); SELECT RAISE(ABORT, 'no') WHERE new.k = ''; END;
CREATE VIRTUAL TABLE words USING fts5 (body, tokenize = 'porter');
ALTER TABLE plain ADD COLUMN more INTEGER REFERENCES log ON DELETE CASCADE;
ALTER TABLE plain RENAME n TO m;
ALTER TABLE plain DROP big;
CREATE INDEX part ON plain (lower(s) DESC) WHERE m > 0;
SELECT sql FROM sqlite_master WHERE name IN ('kv', 'plain', 'both', 'part');
BEGIN IMMEDIATE TRANSACTION;
INSERT INTO both VALUES ('a', 4000000000);
INSERT INTO words VALUES ('green teas');
REPLACE INTO plain (m, s, price) VALUES (4000000000, 'long', 'free') RETURNING m, s, price;
END TRANSACTION;
SELECT * FROM both, kv;
SELECT highlight(words, 0, '[', ']') AS h FROM words WHERE words MATCH 'tea' ORDER BY rank;
SELECT * FROM words('green');
PRAGMA table_info(kv);
COPY (SELECT at, done, secs FROM log WHERE id = 1) TO STDOUT;
CREATE TABLE job (name TEXT PRIMARY KEY, began DATETIME, ended TIMESTAMP);
INSERT INTO job VALUES ('a', 1772352000, 1772359200);
SELECT ended - began AS took, like('A%', name) AS l, typeof(jsonb('1')) AS b FROM job;
CREATE TABLE doc (name TEXT PRIMARY KEY, body JSONB);
INSERT INTO doc VALUES ('a', jsonb('{"n":1}')) RETURNING body ->> 'n' AS n, json(jsonb_set(body, '$.n', 2)) AS j;
SELECT count(*) AS n FROM pg_stat_activity WHERE now() - query_start < 500 AND pid = pg_backend_pid();
