CREATE TABLE t (a no_such_type);
