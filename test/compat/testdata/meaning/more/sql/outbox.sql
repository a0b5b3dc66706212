CREATE TABLE orders (id serial PRIMARY KEY, email text, paid boolean, items jsonb);
CREATE FUNCTION confirm() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO mail_outbox (recipient, subject, text) VALUES (NEW.email, 'Your order', 'Thank you.'); RETURN NULL; END $$;
CREATE TRIGGER confirm AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION confirm();
CREATE TABLE sent_mail AS SELECT * FROM mail_outbox WHERE false;
INSERT INTO orders (email) VALUES ('ann@far.test');
INSERT INTO orders (email) VALUES ('ann.@far.test');
INSERT INTO mail_outbox (recipient, subject) VALUES ('ann@far.test', 'Only a subject');
INSERT INTO sent_mail SELECT * FROM mail_outbox WHERE false;
