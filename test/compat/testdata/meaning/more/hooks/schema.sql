CREATE TYPE stage AS ENUM ('new', 'sent');
CREATE TABLE orders (id bigint PRIMARY KEY, paid boolean, items jsonb, tags text[], price numeric(8,2), weight float8,
  stage stage, placed timestamptz, wall timestamp, due date, takes interval, label bytea, note text);
CREATE TABLE log (line text);
