-- As a cluster at feature level 17 has stored them.
CREATE TABLE trivet_sequence (id INTEGER PRIMARY KEY, last INTEGER NOT NULL, called INTEGER NOT NULL);
CREATE TABLE t ( /* PostgreSQL */ /*pg:{"Slots":2,"Constraints":{"t_day_check":{"Source":"day::text \u003e '2025'"}}}*/
  id int4,
  day date,
  CONSTRAINT t_day_check CHECK ((day > '2025'))
);
CREATE UNIQUE INDEX t_id_idx /*pg:{"Method":"btree","Parts":[{"Column":"id"}],"Predicate":"day::text \u003e '2025'"}*/ ON t (id) WHERE (day > '2025');
CREATE INDEX t_day_idx /*pg:{"Method":"btree","Parts":[{"Column":"day"}]}*/ ON t (day);
CREATE TABLE whole ( /* PostgreSQL */ /*pg:{"Slots":1,"Partitioning":{"Strategy":"RANGE","Keys":["(day::text)"],"Bounds":[{"Table":"part","From":["'2025'"],"To":["MAXVALUE"]}]},"Constraints":{"trivet_partition:0":{"NotValid":true}}}*/
  day date,
  CONSTRAINT "trivet_partition:0" CHECK (CASE WHEN NOT (CASE WHEN (((day) IS NOT NULL) AND ('2025' <= (day)) AND true) THEN true ELSE false END) THEN pg_fail('23514', 'no partition of relation "whole" found for row') END)
);
CREATE TABLE part ( /* PostgreSQL */ /*pg:{"Slots":1,"PartitionOf":"whole","Constraints":{"trivet_partition:0":{"NotValid":true}}}*/
  day date,
  CONSTRAINT "trivet_partition:0" CHECK (CASE WHEN NOT (false) THEN pg_fail('0A000', 'only SQL can write to the partition "part"; use its partitioned table') END)
);
