-- As a cluster at feature level 11 has stored them.
CREATE TABLE trivet_sequence (id INTEGER PRIMARY KEY, last INTEGER NOT NULL, called INTEGER NOT NULL);
CREATE TABLE t ( /* PostgreSQL */ /*pg:{"Slots":1}*/
  doc text_jsonb COLLATE pg_jsonb
);
CREATE INDEX t_doc_idx /*pg:{"Method":"gin","Parts":[{"Column":"doc"}]}*/ ON t ((0)) WHERE 0;
