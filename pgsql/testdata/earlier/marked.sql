-- Release 0.7.0 has stored these definitions with the first mark.
CREATE TABLE trivet_sequence (id INTEGER PRIMARY KEY, last INTEGER NOT NULL, called INTEGER NOT NULL);
CREATE TABLE a ( /* PostgreSQL */ /*pg:{"Slots":4,"Columns":{"4":{"Generated":"/*trivet:corrected*\/regexp_replace(s, p, 'x', 'g')"}}}*/
  s text,
  p text,
  doc text_jsonb COLLATE pg_jsonb,
  g text AS (pg_regexp_replace_text_text_text_text(s, ('(?:(?:))' || (p)), 'x', 'g')) STORED
);
CREATE UNIQUE INDEX ai /*pg:{"Method":"btree","Parts":[{"Expr":"/*trivet:corrected*\/regexp_replace(s, p, 'y', 'g')"}]}*/ ON a ((pg_regexp_replace_text_text_text_text(s, ('(?:(?:))' || (p)), 'y', 'g')));
CREATE TABLE b ( /* PostgreSQL */ /*pg:{"Slots":2,"Constraints":{"b_check":{"Source":"/*trivet:corrected*\/doc[1] IS NULL AND s !~ '\\yzz\\y'"}}}*/
  s text,
  doc text_jsonb COLLATE pg_jsonb,
  CONSTRAINT b_check CHECK ((pg_jsonb_array_element_jsonb_int4(doc COLLATE pg_jsonb, 1) COLLATE pg_jsonb IS NULL) AND ((NOT pg_regexp_like_text_text_text(s, ('(?:(?:))' || ('\yzz\y')), ''))))
);
