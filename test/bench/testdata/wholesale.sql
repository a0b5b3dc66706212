-- A wholesaler with 200,000 order lines. Multiplying modulo primes scatters the values, the same on every server.
CREATE TABLE zone (id int PRIMARY KEY, name text NOT NULL);
CREATE TABLE country (id int PRIMARY KEY, zone int NOT NULL, name text NOT NULL);
CREATE TABLE vendor (id int PRIMARY KEY, country int NOT NULL, name text NOT NULL, balance numeric(12,2) NOT NULL, note text NOT NULL);
CREATE TABLE client (id int PRIMARY KEY, country int NOT NULL, name text NOT NULL, phone text NOT NULL, trade text NOT NULL, balance numeric(12,2) NOT NULL);
CREATE TABLE article (id int PRIMARY KEY, name text NOT NULL, brand text NOT NULL, kind text NOT NULL, size int NOT NULL, pack text NOT NULL);
CREATE TABLE offer (article int, vendor int, stock int NOT NULL, cost numeric(12,2) NOT NULL, PRIMARY KEY (article, vendor));
CREATE TABLE purchase (id int PRIMARY KEY, client int NOT NULL, placed date NOT NULL, urgency text NOT NULL, state text NOT NULL, total numeric(12,2) NOT NULL, note text NOT NULL);
CREATE TABLE line (purchase int, number int, article int NOT NULL, vendor int NOT NULL, amount numeric(12,2) NOT NULL, price numeric(12,2) NOT NULL,
  rebate numeric(4,2) NOT NULL, tax numeric(4,2) NOT NULL, outcome text NOT NULL, sent date NOT NULL, promised date NOT NULL, arrived date NOT NULL,
  carrier text NOT NULL, PRIMARY KEY (purchase, number));
INSERT INTO zone SELECT g, 'zone ' || g FROM generate_series(0, 4) g;
INSERT INTO country SELECT g, g % 5, 'country ' || g FROM generate_series(0, 24) g;
INSERT INTO vendor SELECT g, g * 37 % 401 % 25, 'vendor ' || g, g * 7919 % 99991 * 0.1, CASE WHEN g % 41 = 0 THEN 'was often late this year' ELSE 'is reliable' END
  FROM generate_series(0, 399) g;
INSERT INTO client SELECT g, g * 53 % 5003 % 25, 'client ' || g, 10 + g % 25 || '-555-' || g, 'trade ' || g * 11 % 997 % 5, g * 7919 % 99991 * 0.1 - 999
  FROM generate_series(0, 4999) g;
INSERT INTO article SELECT g, 'shade' || g * 31 % 89 || ' tone' || g % 19 || ' model', 'brand ' || g * 17 % 7001 % 25,
  'grade' || g % 6 || ' finish' || g / 6 % 5 || ' metal' || g / 30 % 5, 1 + g * 101 % 7001 % 50, 'pack ' || g * 13 % 1009 % 20 FROM generate_series(0, 6999) g;
INSERT INTO offer SELECT g / 4, (g / 4 + g % 4 * 97) % 400, g * 613 % 9973, 1 + g * 4099 % 99991 * 0.01 FROM generate_series(0, 27999) g;
INSERT INTO purchase SELECT g, g * 7919 % 50021 % 3333 * 3 / 2, date '2018-01-01' + g * 1543 % 2399, 'level ' || g * 29 % 1013 % 5,
  CASE WHEN g * 1543 % 2399 < 1200 THEN 'closed' ELSE 'open' END, g * 4099 % 999983 * 0.37,
  CASE WHEN g % 53 = 0 THEN 'wants a gift wrapped in paper' ELSE 'leave it at the gate of the yard' END FROM generate_series(0, 49999) g;
INSERT INTO line SELECT g / 4, g % 4, article, (article + g * 7 % 1009 % 4 * 97) % 400, 1 + g * 4099 % 200003 * (g % 7 + 1) % 50, 900 + g * 6007 % 999983 * 0.07,
  g * 19 % 1013 % 11 * 0.01, g * 23 % 1019 % 9 * 0.01, (ARRAY['kept', 'returned', 'pending'])[1 + g * 31 % 1021 % 3],
  placed + 1 + g * 43 % 113, placed + 30 + g * 47 % 61, placed + 2 + g * 43 % 113 + g % 29, 'carrier ' || g * 59 % 1031 % 7
  FROM (SELECT g, g * 7919 % 200003 % 7000 AS article, date '2018-01-01' + g / 4 * 1543 % 2399 AS placed FROM generate_series(0, 199999) g) x;
CREATE INDEX ON line (article, vendor);
CREATE INDEX ON purchase (client);
CREATE INDEX ON offer (vendor);
