-- As a cluster at feature level 17 has stored them.
CREATE TABLE trivet_schema (kind TEXT, name TEXT COLLATE NOCASE, part TEXT COLLATE NOCASE, value TEXT, PRIMARY KEY (kind, name, part));
INSERT INTO trivet_schema (kind, name, part, value) VALUES ('DOMAIN', 'recent', '', '{"Base":"date","Checks":[{"Name":"recent_check","Source":"VALUE::text \u003e= ''2025''"}]}');
CREATE TABLE trivet_sequence (id INTEGER PRIMARY KEY, last INTEGER NOT NULL, called INTEGER NOT NULL);
CREATE TABLE t ( /* PostgreSQL */ /*pg:{"Slots":4,"Columns":{"3":{"Generated":"day::text \u003e= '2025'"},"4":{"Domain":"recent"}},"Constraints":{"t_day_check":{"Source":"day \u003e '2000-01-01'"},"t_owner_check":{"Source":"owner !~ '\\mber'"}}}*/
  owner text,
  day date,
  late boolean AS ((day >= '2025')) STORED,
  seen date CONSTRAINT "domain:recent:recent_check" CHECK (CASE WHEN NOT ((seen >= '2025')) THEN pg_fail('23514', 'value for domain recent violates check constraint "recent_check"') END),
  CONSTRAINT t_owner_check CHECK (((NOT pg_regexp_like_text_text_text(owner, '\mber', '')))),
  CONSTRAINT t_day_check CHECK ((day > '2000-01-01'))
);
CREATE INDEX t_lower_idx /*pg:{"Method":"btree","Parts":[{"Expr":"lower(owner)"}]}*/ ON t ((pg_lower(owner)));
CREATE UNIQUE INDEX t_owner_idx /*pg:{"Method":"btree","Parts":[{"Column":"owner"}],"Predicate":"day::text\n\u003e= '2025'"}*/ ON t (owner) WHERE (day
>= '2025');
