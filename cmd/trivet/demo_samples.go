package main

import (
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	gosmtp "github.com/emersion/go-smtp"

	"trivet/internal/node/demodns"
	"trivet/internal/pgsql/dialect"
	"trivet/node/antispam"
	"trivet/node/clock"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/node/manage"
	"trivet/node/transfer"
	"trivet/storage"
)

// demoDatabase is the name of the sample database, which the demo's first account owns.
const demoDatabase = "sample"

const demoTables = `
CREATE TABLE customer (id INTEGER PRIMARY KEY, name TEXT NOT NULL, city TEXT NOT NULL) STRICT;
CREATE TABLE item (id INTEGER PRIMARY KEY, title TEXT NOT NULL,
	price REAL NOT NULL CHECK (price > 0)) STRICT;
CREATE TABLE purchase (id INTEGER PRIMARY KEY, customer INTEGER NOT NULL REFERENCES customer,
	item INTEGER NOT NULL REFERENCES item, day TEXT NOT NULL) STRICT;
CREATE VIRTUAL TABLE review USING fts5(body);
INSERT INTO customer VALUES (1, 'Ann', 'Bergen'), (2, 'Bob', 'Osaka'), (3, 'Chidi', 'Lagos');
INSERT INTO item VALUES (1, 'Three-legged stool', 49.5), (2, 'Milking pail', 12),
	(3, 'Cast-iron trivet', 19.9);
INSERT INTO purchase (customer, item, day)
	VALUES (1, 3, '2026-11-02'), (2, 1, '2026-11-05'), (2, 3, '2026-11-05'), (3, 2, '2026-11-20');
INSERT INTO review VALUES ('stands level on uneven ground'), ('a pail that does not leak');
`

// makeDemoDatabase creates and fills the sample database, and creates the help desk.
func (c nodeCommands) makeDemoDatabase(ctx context.Context, owner demoAccount) error {
	retryCtx, cancel := context.WithTimeout(ctx, demoTimeout)
	defer cancel()

	for { // retry until the cluster's feature level supports databases
		in := manage.NewDatabase{Name: demoDatabase, Owner: owner.Address, Dialect: dialect.SQLite}
		err := c.Ask(ctx, "database.create", in, &storage.Database{})
		if err == nil {
			break
		}
		if storage.KindOf(err) != storage.KindUnavailable || !clock.Sleep(retryCtx, demoPoll) {
			return err
		}
	}

	if err := c.runDemoSQL(ctx, demoDatabase, demoTables); err != nil {
		return err
	}
	return c.makeHelpDesk(ctx, owner)
}

// challengeSenders makes an account challenge all unknown senders that pass DMARC. With the demo's own
// DNS, only those at joinery.example do. With any other, nobody is challenged.
func (c nodeCommands) challengeSenders(ctx context.Context, s config.Settings, account demoAccount) error {
	if s.Resolver != demodns.Setting {
		return nil
	}

	choice := antispam.ChoiceChange{Address: account.Address, Challenge: new(storage.ChallengeRefuse)}
	err := c.Ask(ctx, "spam.choice", choice, &json.RawMessage{})
	if storage.KindOf(err) == storage.KindInvalid { // --listen has left out the pages
		return nil
	}
	if err != nil {
		return err
	}

	return c.Ask(ctx, "spam.settings", antispam.SettingsChange{ChallengeFrom: new(0.0)}, &json.RawMessage{})
}

func (c nodeCommands) runDemoSQL(ctx context.Context, database, script string) error {
	conn, err := sqlTarget(c.Invocation, sqlOptions{database: database}, "").Open(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	if _, err := conn.Exec(ctx, script).ReadAll(); err != nil {
		return transfer.SQLError(err)
	}
	return nil
}

// sqlCommands returns example command lines that query the databases.
func (d demoInfo) sqlCommands(dir datadir.Dir) []string {
	try := []string{fmt.Sprintf("%s sql --data %s -d %s -c 'SELECT c.name, "+
		"sum(i.price) FROM purchase p JOIN customer c ON c.id = customer JOIN item i ON i.id = "+
		"item GROUP BY 1'",
		os.Args[0], dir, demoDatabase), fmt.Sprintf("%s sql --data %s --query writers",
		os.Args[0], dir),
		fmt.Sprintf("%s sql --data %s -d %s -c 'SELECT * FROM ticket'  # after a mail to %s",
			os.Args[0], dir, helpDeskDatabase, helpDeskAddress),
		fmt.Sprintf("%s database add --data %s shop", os.Args[0], dir)}
	if address, ok := d.Listen[config.ListenSQL]; ok {
		if host, port, err := net.SplitHostPort(address); err == nil {
			for _, database := range []string{demoDatabase, storage.MailDatabase} {
				try = append(try, fmt.Sprintf("PGPASSWORD='%s' psql 'host=%s port=%s user=%s dbname=%s'",
					d.Accounts[0].Password, host, port, d.Accounts[0].Address, database))
			}
		}
	}
	return try
}

// samples holds the sample messages: plain text, HTML, attachments, other charsets and a forwarded
// message.
//
//go:embed demo/*.eml
var samples embed.FS

// samplesSender is the envelope sender of the samples. Its local part spares them a challenge.
const samplesSender = "bounces@" + demodns.Samples

// samplesTimeout bounds the delivery of all samples.
const samplesTimeout = 10 * time.Second

// sample is a message with CR LF at its lines' ends.
type sample []byte

// readSamples returns the samples, the welcome first.
func readSamples() (all []sample, _ error) {
	names, err := fs.Glob(samples, "demo/*.eml")
	for _, name := range names {
		data, err := samples.ReadFile(name)
		if err != nil {
			return nil, err
		}
		all = append(all, bytes.ReplaceAll(bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n")), []byte("\n"), []byte("\r\n")))
	}
	return all, err
}

// names reports whether the sample's To or Cc field has an address.
func (s sample) names(address string) bool {
	header, _, _ := strings.Cut(string(s), "\r\n\r\n")
	return slices.ContainsFunc(strings.Split(header, "\r\n"), func(line string) bool {
		return (strings.HasPrefix(line, "To:") || strings.HasPrefix(line, "Cc:")) && strings.Contains(line, address)
	})
}

// deliverSamples sends each sample by SMTP to those of some accounts that it names, and returns the number of
// deliveries. It sends nothing if address is empty.
func deliverSamples(ctx context.Context, address string, accounts ...demoAccount) (delivered int, _ error) {
	all, err := readSamples()
	if err != nil || address == "" {
		return 0, err
	}

	err = withDemoClient(ctx, address, func(client *gosmtp.Client) error {
		for _, s := range all {
			var to []string
			for _, a := range accounts {
				if s.names(a.Address) {
					to = append(to, a.Address)
				}
			}
			if to == nil {
				continue
			}

			if err := client.SendMail(samplesSender, to, bytes.NewReader(s)); err != nil {
				return err
			}
			delivered += len(to)
		}
		return nil
	})
	return delivered, err
}

// withDemoClient calls send with a connection to the demo's SMTP listener.
func withDemoClient(ctx context.Context, address string, send func(*gosmtp.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, samplesTimeout)
	defer cancel()

	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return fmt.Errorf("deliver sample mail: %w", err)
	}

	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()

	client := gosmtp.NewClient(conn)
	defer client.Close()

	if err := send(client); err != nil {
		return fmt.Errorf("deliver sample mail: %w", err)
	}
	return client.Quit()
}

// loopbackFor returns the address at which this machine reaches l, even if l listens on all
// interfaces. It returns "" for a nil listener.
func loopbackFor(l net.Listener) string {
	if l == nil {
		return ""
	}

	tcp, ok := l.Addr().(*net.TCPAddr)
	if !ok || !tcp.IP.IsUnspecified() {
		return l.Addr().String()
	}
	return fmt.Sprintf("localhost:%d", tcp.Port)
}
