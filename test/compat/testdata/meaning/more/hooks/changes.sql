INSERT INTO orders VALUES (9007199254740993, true, '{"a": [1]}', '{x,"y z"}', 9.5, 0.25,
  'new', '2020-01-02 03:04:05+01', '2020-01-02 03:04:05', '2020-01-02', '36 hours', '\x00ff', 'grün');
INSERT INTO log VALUES ('ordered');
UPDATE orders SET stage = 'sent', note = NULL;
DELETE FROM orders;
