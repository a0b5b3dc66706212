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

	service "trivet/internal/mail"
	"trivet/internal/mail/compose"
	"trivet/internal/pgsql/dialect"
	"trivet/node"
	"trivet/node/config"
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
	store     *storage.Store
	owner     storage.Account
	now       time.Time
	mailboxes map[string]int64        // the owner's, by name
	junk      storage.Mailbox         // once it has the spam
	cities    map[mail.Address]string // of the customers
	messages  []firmMessage
}

// firmMessage is a message with its place.
type firmMessage struct {
	compose.Message
	raw     []byte // if set, Message has only the date
	mailbox string
	flags   storage.Flags
	labels  []string
}

// makeFirm gives an account the firm's database, dashboard, mail, events and contacts. It returns the number
// of messages.
func makeFirm(ctx context.Context, n *node.Node, address string) (int, error) {
	f, err := newFirm(ctx, n.Store, address)
	if err != nil {
		return 0, err
	}

	orders, err := f.makeDatabase(ctx)
	if err != nil {
		return 0, err
	}
	for _, order := range orders {
		f.writeAbout(order)
	}
	f.writeLatest()
	if err := f.copySamples(); err != nil {
		return 0, err
	}

	count := len(f.messages) + 1
	if smtp := loopbackFor(n.Listeners[config.ListenSMTP]); smtp != "" {
		if err := deliverSpam(ctx, smtp, address); err != nil {
			return 0, err
		}
		count++
	}
	if f.junk, err = f.store.Mailbox(ctx, f.owner.ID, "Junk"); err != nil {
		return 0, err
	}

	// The welcome is both the inbox's first message and the newest.
	if err := f.append(ctx, f.welcome(loopbackFor(n.Listeners[config.ListenHTTP]))); err != nil {
		return 0, err
	}

	var all errgroup.Group
	all.Go(func() error { return f.storeMail(ctx) })
	all.Go(func() error { return f.fillCollections(ctx) })
	all.Go(func() error {
		return f.store.SetPreference(ctx, f.owner.ID, service.LabelsPreference, quotesLabel+" "+suppliersLabel)
	})
	return count, all.Wait()
}

func newFirm(ctx context.Context, store *storage.Store, address string) (*firm, error) {
	owner, err := store.AccountByAddress(ctx, address)
	if err != nil {
		return nil, err
	}

	f := &firm{store: store, owner: owner, now: time.Now(), mailboxes: map[string]int64{}, cities: map[mail.Address]string{}}
	boxes, err := store.Mailboxes(ctx, owner.ID)
	for _, box := range boxes {
		f.mailboxes[box.Name] = box.ID
	}
	return f, err
}

func (f *firm) address() mail.Address {
	return mail.Address{Name: f.owner.Name, Address: f.owner.Address}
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

// orderTexts are the ways in which customers order. Each has a place for the goods.
var orderTexts = []string{
	"Hello,\n\nplease send us %s.",
	"Good morning,\n\nour guests like your work so much that we need more: %s, when you can.",
	"Dear Ann,\n\nwould %s be possible by the end of next week? The back door is open from eight.",
	"Hello,\n\nwe are opening a second room, and would like %s in the same finish as last time.",
	"Dear Ann,\n\nthe budget has been approved at last. We order %s.",
	"Hi,\n\ndo you have %s in stock? If so, we will collect them ourselves.",
	"Hello,\n\nas agreed on the telephone: %s. Please put our order number on the invoice.",
}

// writeAbout adds an order's mail, most often with its invoice, and now and then a newsletter.
func (f *firm) writeAbout(order []storage.SQLValue) {
	number, age := order[0].(int64), f.now.Sub(time.Unix(order[1].(int64), 0))
	customer := mail.Address{Name: fmt.Sprint(order[2]), Address: fmt.Sprint(order[3])}
	goods, total, due := order[4], order[5], order[6]
	f.cities[customer] = fmt.Sprint(order[7])

	text := fmt.Sprintf(orderTexts[number%int64(len(orderTexts))], goods) + "\n\n" + customer.Name + "\n"
	request := f.received(customer, age, fmt.Sprintf("Order %d: %s", number, goods), compose.Text(text))
	if age < 30*24*time.Hour && number%3 == 0 {
		f.messages = append(f.messages, request)
		return
	}

	request.mailbox = "Archive"
	invoice := fmt.Appendf(nil, "order,goods,total,due\r\n%d,%s,%s,%s\r\n", number, goods, total, due)
	f.messages = append(f.messages, request, f.answer(request, time.Duration(20+number*37%200)*time.Minute,
		compose.Mixed(compose.Text(fmt.Sprintf("Thank you. Your order is on its way, and %s is due on %s.\n", total, due)),
			compose.Attachment(fmt.Sprintf("invoice-%d.csv", number), "text/csv; charset=utf-8", compose.Data(invoice)))))

	if number%10 == 0 {
		news := f.received(timberNews, age, "Timber prices in "+request.Date.Month().String(),
			compose.Text("Oak and beech are in stock again.\n"))
		news.Fields, news.mailbox, news.flags = timberList, "Archive", 0
		f.messages = append(f.messages, news)
	}
}

// copySamples adds the owner's sample messages as read ones of yesterday, apart from their welcome.
func (f *firm) copySamples() error {
	all, err := readSamples()
	if err != nil {
		return err
	}

	for i, s := range all[1:] {
		if s.names(f.owner.Address) {
			date := f.now.Add(-time.Duration(40-3*i) * time.Hour)
			f.messages = append(f.messages, firmMessage{Message: compose.Message{Date: date}, raw: s, mailbox: "INBOX", flags: storage.FlagSeen})
		}
	}
	return nil
}

// firmWriters is how many messages are stored at a time, so that they share writes to the disk.
const firmWriters = 32

func (f *firm) storeMail(ctx context.Context) error {
	var writers errgroup.Group
	writers.SetLimit(firmWriters)
	for _, m := range f.messages {
		writers.Go(func() error { return f.append(ctx, m) })
	}
	return writers.Wait()
}

func (f *firm) append(ctx context.Context, m firmMessage) (err error) {
	if m.raw == nil {
		if m.raw, err = m.Bytes(); err != nil {
			return err
		}
	}
	content, err := f.store.Prepare(ctx, bytes.NewReader(m.raw))
	if err != nil {
		return err
	}
	defer content.Close()

	_, err = f.store.Append(ctx, f.mailboxes[m.mailbox], content, m.flags, m.labels, m.Date)
	return err
}
