-- totals by outcome
SELECT outcome, sum(amount), sum(price), sum(price * (1 - rebate)), sum(price * (1 - rebate) * (1 + tax)), avg(amount), avg(price), avg(rebate), count(*)
FROM line WHERE sent <= date '2024-12-01' - interval '90 days' GROUP BY outcome ORDER BY outcome;
-- cheapest vendor in a zone
SELECT v.balance, v.name, c.name, a.id FROM article a, vendor v, offer o, country c, zone z
WHERE a.id = o.article AND v.id = o.vendor AND a.size = 15 AND a.kind LIKE '%metal2' AND v.country = c.id AND c.zone = z.id AND z.name = 'zone 3'
  AND o.cost = (SELECT min(o.cost) FROM offer o, vendor v, country c, zone z
    WHERE a.id = o.article AND v.id = o.vendor AND v.country = c.id AND c.zone = z.id AND z.name = 'zone 3')
ORDER BY 1 DESC, 2, 4 LIMIT 100;
-- largest unsent purchases
SELECT p.id, sum(price * (1 - rebate)) AS worth, p.placed FROM client c, purchase p, line l
WHERE c.trade = 'trade 1' AND c.id = p.client AND l.purchase = p.id AND p.placed < '2021-03-15' AND l.sent > '2021-03-15'
GROUP BY p.id, p.placed ORDER BY worth DESC, 1 LIMIT 10;
-- late purchases by urgency
SELECT urgency, count(*) FROM purchase p WHERE placed >= '2019-07-01' AND placed < date '2019-07-01' + interval '3 months'
  AND EXISTS (SELECT * FROM line l WHERE l.purchase = p.id AND promised < arrived) GROUP BY 1 ORDER BY 1;
-- domestic sales
SELECT n.name, sum(price * (1 - rebate)) FROM client c, purchase p, line l, vendor v, country n, zone z
WHERE c.id = p.client AND l.purchase = p.id AND l.vendor = v.id AND c.country = v.country AND v.country = n.id AND n.zone = z.id
  AND z.name = 'zone 2' AND placed >= '2020-01-01' AND placed < date '2020-01-01' + interval '1 year' GROUP BY 1 ORDER BY 2 DESC;
-- cost of rebates
SELECT sum(price * rebate) FROM line WHERE sent >= '2020-01-01' AND sent < date '2020-01-01' + interval '1 year'
  AND rebate BETWEEN 0.05 - 0.01 AND 0.05 + 0.01 AND amount < 24;
-- trade between two countries
SELECT a.name, b.name, extract(year FROM sent), sum(price * (1 - rebate)) FROM vendor v, line l, purchase p, client c, country a, country b
WHERE v.id = l.vendor AND p.id = l.purchase AND c.id = p.client AND v.country = a.id AND c.country = b.id
  AND (a.name = 'country 6' AND b.name = 'country 7' OR a.name = 'country 7' AND b.name = 'country 6')
  AND sent BETWEEN '2021-01-01' AND '2022-12-31' GROUP BY 1, 2, 3 ORDER BY 1, 2, 3;
-- a country's share of a market
SELECT year, sum(CASE WHEN origin = 'country 2' THEN worth ELSE 0 END) / sum(worth)
FROM (SELECT extract(year FROM placed) AS year, price * (1 - rebate) AS worth, m.name AS origin
  FROM article a, vendor v, line l, purchase p, client c, country n, country m, zone z
  WHERE a.id = l.article AND v.id = l.vendor AND l.purchase = p.id AND p.client = c.id AND c.country = n.id AND n.zone = z.id AND z.name = 'zone 1'
    AND v.country = m.id AND placed BETWEEN '2021-01-01' AND '2022-12-31' AND a.kind = 'grade1 finish2 metal3') x GROUP BY 1 ORDER BY 1;
-- profit by country and year
SELECT n.name, extract(year FROM placed), sum(price * (1 - rebate) - cost * amount) FROM article a, vendor v, line l, offer o, purchase p, country n
WHERE v.id = l.vendor AND o.vendor = l.vendor AND o.article = l.article AND a.id = l.article AND p.id = l.purchase AND v.country = n.id
  AND a.name LIKE '%tone7%' GROUP BY 1, 2 ORDER BY 1, 2 DESC;
-- clients who return the most
SELECT c.id, c.name, sum(price * (1 - rebate)), c.balance, n.name FROM client c, purchase p, line l, country n
WHERE c.id = p.client AND l.purchase = p.id AND placed >= '2019-10-01' AND placed < date '2019-10-01' + interval '3 months'
  AND outcome = 'returned' AND c.country = n.id GROUP BY c.id, c.name, c.balance, n.name ORDER BY 3 DESC, 1 LIMIT 20;
-- valuable stock
SELECT article, sum(cost * stock) FROM offer o, vendor v, country n WHERE o.vendor = v.id AND v.country = n.id AND n.name = 'country 7' GROUP BY 1
HAVING sum(cost * stock) > (SELECT sum(cost * stock) * 0.002 FROM offer o, vendor v, country n
  WHERE o.vendor = v.id AND v.country = n.id AND n.name = 'country 7') ORDER BY 2 DESC, 1;
-- delays by carrier
SELECT carrier, sum(CASE WHEN urgency = 'level 0' OR urgency = 'level 1' THEN 1 ELSE 0 END), count(*) FROM purchase p, line l
WHERE p.id = l.purchase AND carrier IN ('carrier 2', 'carrier 5') AND promised < arrived AND sent < promised
  AND arrived >= '2020-01-01' AND arrived < date '2020-01-01' + interval '1 year' GROUP BY 1 ORDER BY 1;
-- clients by their number of purchases
SELECT purchases, count(*) FROM (SELECT count(p.id) AS purchases FROM client c
  LEFT JOIN purchase p ON c.id = p.client AND p.note NOT LIKE '%gift%paper%' GROUP BY c.id) x GROUP BY 1 ORDER BY 2 DESC, 1;
-- a grade's share of a month
SELECT 100.0 * sum(CASE WHEN kind LIKE 'grade4%' THEN price * (1 - rebate) ELSE 0 END) / sum(price * (1 - rebate)) FROM line l, article a
WHERE l.article = a.id AND sent >= '2021-09-01' AND sent < date '2021-09-01' + interval '1 month';
-- best vendor of a quarter
WITH sold AS (SELECT vendor, sum(price * (1 - rebate)) AS worth FROM line
  WHERE sent >= '2022-01-01' AND sent < date '2022-01-01' + interval '3 months' GROUP BY vendor)
SELECT v.id, v.name, worth FROM vendor v, sold WHERE v.id = sold.vendor AND worth = (SELECT max(worth) FROM sold) ORDER BY 1;
-- choice of vendors
SELECT brand, kind, size, count(DISTINCT vendor) FROM offer o, article a
WHERE a.id = o.article AND brand <> 'brand 4' AND kind NOT LIKE 'grade2 finish1%' AND size IN (2, 7, 13, 21, 28, 33, 41, 47)
  AND vendor NOT IN (SELECT id FROM vendor WHERE note LIKE '%often%late%') GROUP BY 1, 2, 3 ORDER BY 4 DESC, 1, 2, 3;
-- unusually small lines
SELECT sum(price) / 7.0 FROM line l, article a WHERE a.id = l.article AND brand = 'brand 23' AND pack = 'pack 3'
  AND amount < (SELECT 0.2 * avg(amount) FROM line WHERE article = a.id);
-- bulk purchases
SELECT c.name, p.id, placed, total, sum(amount) FROM client c, purchase p, line l
WHERE p.id IN (SELECT purchase FROM line GROUP BY purchase HAVING sum(amount) > 180) AND c.id = p.client AND p.id = l.purchase
GROUP BY 1, 2, 3, 4 ORDER BY total DESC, 2 LIMIT 100;
-- three promotions
SELECT sum(price * (1 - rebate)) FROM line l, article a
WHERE a.id = l.article AND brand = 'brand 12' AND pack IN ('pack 1', 'pack 2', 'pack 3') AND amount BETWEEN 1 AND 11 AND size <= 5 AND outcome = 'kept'
   OR a.id = l.article AND brand = 'brand 23' AND pack IN ('pack 4', 'pack 5', 'pack 6') AND amount BETWEEN 10 AND 20 AND size <= 10 AND outcome = 'kept'
   OR a.id = l.article AND brand = 'brand 3' AND pack IN ('pack 7', 'pack 8', 'pack 9') AND amount BETWEEN 20 AND 30 AND size <= 15 AND outcome = 'kept';
-- vendors with surplus stock
SELECT v.name FROM vendor v, country n WHERE v.country = n.id AND n.name = 'country 3' AND v.id IN (SELECT vendor FROM offer o
  WHERE article IN (SELECT id FROM article WHERE name LIKE 'shade42%') AND stock > (SELECT 0.5 * sum(amount) FROM line l
    WHERE l.article = o.article AND l.vendor = o.vendor AND sent >= '2020-01-01' AND sent < date '2020-01-01' + interval '1 year')) ORDER BY 1;
-- vendors who alone were late
SELECT v.name, count(*) FROM vendor v, line l, purchase p, country n
WHERE v.id = l.vendor AND p.id = l.purchase AND p.state = 'closed' AND l.arrived > l.promised AND v.country = n.id AND n.name = 'country 20'
  AND EXISTS (SELECT * FROM line m WHERE m.purchase = l.purchase AND m.vendor <> l.vendor)
  AND NOT EXISTS (SELECT * FROM line m WHERE m.purchase = l.purchase AND m.vendor <> l.vendor AND m.arrived > m.promised)
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 100;
-- wealthy clients without purchases
SELECT substring(phone FROM 1 FOR 2), count(*), sum(balance) FROM client c
WHERE substring(phone FROM 1 FOR 2) IN ('11', '14', '19', '22', '25', '28', '33') AND NOT EXISTS (SELECT * FROM purchase WHERE client = c.id)
  AND balance > (SELECT avg(balance) FROM client WHERE balance > 0 AND substring(phone FROM 1 FOR 2) IN ('11', '14', '19', '22', '25', '28', '33'))
GROUP BY 1 ORDER BY 1;
