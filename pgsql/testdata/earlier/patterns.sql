-- As a cluster at feature level 17 has stored them.
CREATE TABLE trivet_sequence (id INTEGER PRIMARY KEY, last INTEGER NOT NULL, called INTEGER NOT NULL);
CREATE TABLE t ( /* PostgreSQL */ /*pg:{"Slots":3,"Constraints":{"t_a_check":{"Source":"a ~ '\\yber'"}}}*/
  a text,
  doc text_jsonb COLLATE pg_jsonb,
  pattern text,
  CONSTRAINT t_a_check CHECK ((pg_regexp_like_text_text_text(a, '\yber', '')))
);
CREATE UNIQUE INDEX t_regexp_replace_idx /*pg:{"Method":"btree","Parts":[{"Expr":"regexp_replace(a, '\\mber', '')"}]}*/ ON t ((pg_regexp_replace_text_text_text_text(a, '\mber', '', '')));
CREATE UNIQUE INDEX t_expr_idx /*pg:{"Method":"btree","Parts":[{"Expr":"(doc -\u003e\u003e 0)"}]}*/ ON t (((pg_jsonb_array_element_text_jsonb_int4(doc COLLATE pg_jsonb, 0) COLLATE BINARY)));
CREATE UNIQUE INDEX t_expr_idx1 /*pg:{"Method":"btree","Parts":[{"Expr":"(doc -\u003e 0)"}]}*/ ON t (((pg_jsonb_array_element_jsonb_int4(doc COLLATE pg_jsonb, 0) COLLATE pg_jsonb)));
CREATE UNIQUE INDEX t_regexp_replace_idx1 /*pg:{"Method":"btree","Parts":[{"Expr":"regexp_replace(a, pattern, '')"}]}*/ ON t ((pg_regexp_replace_text_text_text_text(a, pattern, '', '')));
