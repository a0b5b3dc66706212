package main

import (
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"net/mail"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"trivet/internal/mail/compose"
	"trivet/internal/pgsql/dialect"
	"trivet/storage"
)

// firmSQL creates the customers and a year of orders, and lists the orders.
//
//go:embed demo/firm.sql
var firmSQL string

const firmDatabase = "firm"

// firmQueries are the charts of the dashboard.
var firmQueries = []struct{ name, view, sql string }{
	{"Sales by month", "_view=chart&_chart=line",
		"SELECT to_char(placed, 'YYYY-MM') AS month, sum(total) AS sales FROM orders\n" +
			"WHERE placed < date_trunc('month', now()) GROUP BY 1 ORDER BY 1"},
	{"Sales by product", "_view=chart",
		"SELECT p.name, sum(o.total) AS sales FROM orders o JOIN product p ON p.id = o.product_id GROUP BY 1 ORDER BY 2 DESC"},
	{"Overdue invoices", "_view=chart",
		"SELECT c.name, sum(o.total) AS overdue FROM orders o JOIN customer c ON c.id = o.customer_id\n" +
			"WHERE o.paid IS NULL AND o.due < current_date GROUP BY 1 ORDER BY 2 DESC"},
	{"Customers who wait for an answer", "_view=chart",
		"SELECT c.name, count(*) AS messages FROM customer c JOIN mail.my_email m ON m.from_address = lower(c.email)\n" +
			"WHERE NOT m.answered GROUP BY 1 ORDER BY 2 DESC"},
}

// firm builds a small firm's year in the account of its owner.
type firm struct {
	store    *storage.Store
	owner    storage.Account
	messages []firmMessage
}

// firmMessage is a message with its place.
type firmMessage struct {
	compose.Message
	mailbox string
	flags   storage.Flags
}

// makeFirm creates the firm's database, dashboard and mail, and returns the number of messages.
func makeFirm(ctx context.Context, store *storage.Store, address string) (int, error) {
	owner, err := store.AccountByAddress(ctx, address)
	if err != nil {
		return 0, err
	}

	f := &firm{store: store, owner: owner}
	orders, err := f.makeDatabase(ctx)
	if err != nil {
		return 0, err
	}

	for _, order := range orders {
		f.writeAbout(order)
	}
	return len(f.messages), f.storeMail(ctx)
}

// makeDatabase returns the rows of the last statement of firmSQL.
func (f *firm) makeDatabase(ctx context.Context) ([][]storage.SQLValue, error) {
	if _, err := f.store.CreateDatabaseIn(ctx, dialect.PostgreSQL, firmDatabase, f.owner.Address, 0); err != nil {
		return nil, err
	}
	for _, q := range firmQueries {
		saved := storage.TeamQuery{Account: f.owner.ID, SavedQuery: storage.SavedQuery{Name: q.name, SQL: q.sql}}
		saved.View = q.view
		if err := f.store.SaveTeamQuery(ctx, firmDatabase, saved); err != nil {
			return nil, err
		}
	}

	session, err := f.store.OpenSQL(ctx, storage.SQLUser{AccountID: f.owner.ID}, firmDatabase, storage.ConsistencySession)
	if err != nil {
		return nil, err
	}
	defer session.Close()

	var rows storage.SQLRows
	for rest := firmSQL; err == nil && strings.TrimSpace(rest) != ""; {
		_, rest, err = session.Run(ctx, storage.SQLStatement{SQL: rest}, &rows)
	}
	return rows.Data, err
}

// writeAbout adds an order's mail, most often with its invoice, and now and then a newsletter.
func (f *firm) writeAbout(order []storage.SQLValue) {
	number, placed := order[0].(int64), time.Unix(order[1].(int64), 0)
	customer := mail.Address{Name: fmt.Sprint(order[2]), Address: fmt.Sprint(order[3])}
	goods, total, due := order[4], order[5], order[6]
	owner := mail.Address{Name: f.owner.Name, Address: f.owner.Address}

	request := compose.Message{From: customer, To: []mail.Address{owner}, Date: placed, ID: compose.NewID(customer.Address),
		Subject: fmt.Sprintf("Order %d: %s", number, goods),
		Body:    compose.Text(fmt.Sprintf("Hello,\n\nplease send us %s.\n\n%s\n", goods, customer.Name))}
	if time.Since(placed) < 30*24*time.Hour && number%3 == 0 {
		f.messages = append(f.messages, firmMessage{request, "INBOX", 0})
		return
	}

	invoice := fmt.Appendf(nil, "order,goods,total,due\r\n%d,%s,%s,%s\r\n", number, goods, total, due)
	reply := compose.Message{From: owner, To: []mail.Address{customer}, ID: compose.NewID(owner.Address),
		Date: placed.Add(time.Duration(20+number*37%200) * time.Minute), Subject: "Re: " + request.Subject, InReplyTo: request.ID,
		Body: compose.Mixed(compose.Text(fmt.Sprintf("Thank you. Your order is on its way, and %s is due on %s.\n", total, due)),
			compose.Attachment(fmt.Sprintf("invoice-%d.csv", number), "text/csv; charset=utf-8", compose.Data(invoice)))}
	f.messages = append(f.messages, firmMessage{request, "Archive", storage.FlagSeen}, firmMessage{reply, "Sent", storage.FlagSeen})

	if number%10 == 0 {
		news := compose.Message{From: mail.Address{Name: "Timber News", Address: "news@timber.example"}, To: request.To,
			Date: placed, ID: compose.NewID("news@timber.example"), Subject: "Timber prices in " + placed.Month().String(),
			Body: compose.Text("Oak and beech are in stock again.\n"), Fields: []compose.Field{{Name: "List-Id", Value: "<news.timber.example>"}}}
		f.messages = append(f.messages, firmMessage{news, "Archive", 0})
	}
}

// firmWriters is how many messages are stored at a time, so that they share writes to the disk.
const firmWriters = 32

func (f *firm) storeMail(ctx context.Context) error {
	boxes, err := f.store.Mailboxes(ctx, f.owner.ID)
	if err != nil {
		return err
	}
	ids := map[string]int64{}
	for _, box := range boxes {
		ids[box.Name] = box.ID
	}

	var writers errgroup.Group
	writers.SetLimit(firmWriters)
	for _, m := range f.messages {
		writers.Go(func() error { return f.append(ctx, ids[m.mailbox], m) })
	}
	return writers.Wait()
}

func (f *firm) append(ctx context.Context, mailbox int64, m firmMessage) error {
	raw, err := m.Bytes()
	if err != nil {
		return err
	}
	content, err := f.store.Prepare(ctx, bytes.NewReader(raw))
	if err != nil {
		return err
	}
	defer content.Close()

	_, err = f.store.Append(ctx, mailbox, content, m.flags, nil, m.Date)
	return err
}
