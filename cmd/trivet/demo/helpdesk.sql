CREATE TABLE ticket (
  id bigserial PRIMARY KEY, customer text NOT NULL, subject text NOT NULL,
  status text NOT NULL DEFAULT 'open', last_message text);
CREATE TABLE note (
  id bigserial PRIMARY KEY, ticket bigint NOT NULL REFERENCES ticket,
  author text NOT NULL DEFAULT 'staff', body text NOT NULL, message_id text);
CREATE INDEX note_message ON note (message_id);
ALTER TABLE mail_outbox ADD COLUMN ticket bigint REFERENCES ticket;

-- A note by the staff is mailed to the customer.
CREATE FUNCTION mail_note() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO mail_outbox (ticket, recipient, subject, text, in_reply_to)
    SELECT id, customer, 'Re: ' || subject, NEW.body, last_message FROM ticket WHERE id = NEW.ticket;
  UPDATE ticket SET status = 'answered' WHERE id = NEW.ticket;
  RETURN NULL;
END $$;
CREATE TRIGGER mail_note AFTER INSERT ON note
  FOR EACH ROW WHEN (NEW.author = 'staff') EXECUTE FUNCTION mail_note();

-- A reply to our message, or to the customer's own, reopens its ticket.
-- Other mail opens a new one, and is acknowledged.
CREATE FUNCTION file_mail() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE t bigint := coalesce(
  (SELECT ticket FROM mail_outbox WHERE id = NEW.outbox_id),
  (SELECT max(note.ticket) FROM note JOIN ticket ON ticket.id = note.ticket
    WHERE note.message_id = NEW.in_reply_to AND ticket.customer IN (NEW.reply_to, NEW.sender)));
BEGIN
  IF t IS NULL THEN
    INSERT INTO ticket (customer, subject) VALUES (NEW.reply_to, NEW.subject) RETURNING id INTO t;
    INSERT INTO mail_outbox (ticket, recipient, subject, text, in_reply_to)
      VALUES (t, NEW.reply_to, 'Re: ' || NEW.subject, 'Thank you. This is ticket ' || t || '.', NEW.message_id);
  END IF;
  INSERT INTO note (ticket, author, body, message_id) VALUES (t, 'customer', NEW.reply_text, NEW.message_id);
  UPDATE ticket SET status = 'open', last_message = NEW.message_id WHERE id = t;
  RETURN NULL;
END $$;
CREATE TRIGGER file_mail AFTER INSERT ON mail_inbox
  FOR EACH ROW WHEN (NOT NEW.automatic) EXECUTE FUNCTION file_mail();
