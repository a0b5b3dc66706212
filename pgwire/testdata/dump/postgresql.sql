-- Objects of every kind. Their names are against the order of their dependencies.
CREATE EXTENSION pgcrypto;
CREATE EXTENSION citext;
CREATE TYPE z_mood AS ENUM ('sad', 'it''s fine');
CREATE FUNCTION positive(n integer) RETURNS boolean LANGUAGE sql IMMUTABLE STRICT AS 'SELECT n > 0';
CREATE DOMAIN y_amount AS integer DEFAULT 1 NOT NULL CHECK (positive(VALUE));
CREATE DOMAIN x_small AS y_amount CONSTRAINT small CHECK (VALUE < 100);
CREATE DOMAIN a_feeling AS z_mood;
CREATE DOMAIN code AS varchar(5) DEFAULT 'none';
CREATE SEQUENCE z_ticket AS integer START 10 INCREMENT -2 MINVALUE -5 MAXVALUE 20 CYCLE;
CREATE SEQUENCE unused START 7;
CREATE TABLE "user" (id serial PRIMARY KEY, name varchar(20) NOT NULL DEFAULT 'x' UNIQUE, gone int,
  admin boolean DEFAULT 'f', mood z_mood DEFAULT 'sad', moods z_mood[], feeling a_feeling, n x_small, code code,
  tags text[] DEFAULT '{a,"b c"}', token uuid DEFAULT gen_random_uuid(), seen timestamptz(3) DEFAULT NOW(),
  about jsonb DEFAULT '{}', raw json, photo bytea, credit numeric(10,2) DEFAULT -1.5 CHECK (credit >= -2),
  pause interval, address inet, mail citext, letters char(3), "Sort" text COLLATE "C", ratio real, exact float8,
  ticket bigint DEFAULT nextval('z_ticket'), low smallint DEFAULT -1, "end" date DEFAULT current_date,
  twice integer GENERATED ALWAYS AS (id * 2) STORED);
ALTER TABLE "user" DROP COLUMN gone;
INSERT INTO "user" (name, token, seen, "end", moods, about, raw, photo, pause, address, mail, letters, ratio, exact) VALUES
  (E'a\tb\\c\né', NULL, '2026-03-01 10:00:00.123+01', '2026-03-01', '{sad}', '{"b": 1.50, "a": []}', '{ "a" : 1 }',
   '\x00ff', '1 mon -2 days 03:00', '10.0.0.0/8', 'Ann@Example.org', 'a', 0.1, 1e-300),
  ('', NULL, 'infinity', NULL, NULL, NULL, NULL, '', NULL, NULL, NULL, NULL, 'NaN', '-Infinity');
CREATE TABLE "Visit" (id bigint GENERATED ALWAYS AS IDENTITY (START 5 INCREMENT 5), who integer, day date,
  note text, PRIMARY KEY (id, day), CONSTRAINT once UNIQUE (who, day),
  CONSTRAINT known FOREIGN KEY (who) REFERENCES "user" ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED);
INSERT INTO "Visit" (who, day, note) VALUES (1, '2026-03-01', 'late'), (2, '2026-03-02', '');
ALTER TABLE "Visit" ADD CONSTRAINT noted CHECK (note <> '') NOT VALID;
CREATE TABLE part (visit bigint, day date, FOREIGN KEY (visit, day) REFERENCES "Visit" MATCH FULL ON UPDATE SET NULL DEFERRABLE);
CREATE UNIQUE INDEX by_name ON "user" (lower(name) DESC NULLS LAST, (id + 1)) INCLUDE (admin) WHERE NOT admin;
CREATE INDEX by_pattern ON "user" (name varchar_pattern_ops);
CREATE INDEX by_tags ON "user" USING gin (tags);
CREATE VIEW z_names AS SELECT id AS number, upper(name) AS label FROM "user" WHERE positive(id) AND mood = 'sad'::z_mood;
CREATE VIEW a_visits AS SELECT v.*, n.label FROM "Visit" v JOIN z_names n ON n.number = v.who;
CREATE VIEW counted AS SELECT u.id, u.name, count(*) AS visits FROM "user" u, "Visit" v WHERE v.who = u.id GROUP BY u.id;
CREATE MATERIALIZED VIEW z_days AS SELECT day, count(*) AS n FROM a_visits GROUP BY day;
CREATE UNIQUE INDEX ON z_days (day);
CREATE MATERIALIZED VIEW a_total AS SELECT sum(n) AS n FROM z_days;
CREATE MATERIALIZED VIEW later AS SELECT 1 AS one WITH NO DATA;
CREATE FUNCTION visits_of(person integer, since date DEFAULT '2026-01-01') RETURNS SETOF "Visit" LANGUAGE sql STABLE
  AS $$ SELECT * FROM "Visit" WHERE who = person AND day >= since $$;
CREATE FUNCTION mark() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.note := NEW.note || TG_ARGV[0]; RETURN NEW; END $$;
CREATE TRIGGER marking BEFORE INSERT OR UPDATE OF note ON "Visit" FOR EACH ROW WHEN (NEW.who > 0) EXECUTE FUNCTION mark('!');
CREATE PROCEDURE forget(person integer) LANGUAGE sql AS $$ DELETE FROM "user" WHERE id = person $$;
COMMENT ON TABLE "user" IS 'it''s people';
COMMENT ON COLUMN "user".admin IS 'may do all';
COMMENT ON CONSTRAINT once ON "Visit" IS 'one a day';
COMMENT ON INDEX by_name IS 'for logins';
COMMENT ON VIEW z_names IS 'loud';
COMMENT ON MATERIALIZED VIEW z_days IS 'daily';
COMMENT ON SEQUENCE z_ticket IS 'backwards';
COMMENT ON TYPE z_mood IS 'two';
COMMENT ON DOMAIN code IS 'short';
COMMENT ON FUNCTION mark() IS 'adds a mark';
CREATE TABLE page (body text, words tsvector GENERATED ALWAYS AS (to_tsvector('english', body)) STORED, query tsquery);
CREATE INDEX ON page USING gin (words);
INSERT INTO page (body, query) VALUES ('Walruses swim', 'a & b');

CREATE TABLE reading (id int, day date, n int DEFAULT 1 CHECK (n > 0), PRIMARY KEY (id, day)) PARTITION BY RANGE (day);
CREATE INDEX ON reading (n);
CREATE TABLE early PARTITION OF reading (UNIQUE (id)) FOR VALUES FROM (MINVALUE) TO ('2024-01-01');
CREATE TABLE recent PARTITION OF reading DEFAULT;
INSERT INTO reading VALUES (1, '2020-01-01'), (2, '2025-01-01');
CREATE TABLE ranking (place int UNIQUE DEFERRABLE INITIALLY DEFERRED);
CREATE FUNCTION times(int, int) RETURNS int LANGUAGE sql AS 'SELECT $1 * $2';
CREATE AGGREGATE product(int) (SFUNC = times, STYPE = int, INITCOND = '1');

-- Composite types, whose names sort against their dependencies, and bit strings.
CREATE TYPE z_unit AS ENUM ('kg');
CREATE TYPE y_weight AS (amount numeric(6,2), unit z_unit);
CREATE TYPE x_parcel AS (label text, "Weights" y_weight[]);
COMMENT ON TYPE x_parcel IS 'a parcel';
COMMENT ON COLUMN x_parcel.label IS 'as printed';
CREATE TABLE shipment (parcel x_parcel, tare y_weight DEFAULT '(1,kg)', flags bit(3) DEFAULT B'010', route varbit DEFAULT '01');
CREATE FUNCTION label_of(p x_parcel) RETURNS text LANGUAGE sql AS 'SELECT p.label';
INSERT INTO shipment (parcel) VALUES (ROW('a "b"', ARRAY[(2.5, 'kg')::y_weight])), (NULL);
