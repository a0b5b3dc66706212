package main

import (
	"cmp"
	"context"
	"fmt"
	"html"
	"net/mail"
	"net/url"
	"strings"

	gosmtp "github.com/emersion/go-smtp"

	"trivet/internal/mail/compose"
	"trivet/node/config"
)

// tourQuery is the query on mail to which the welcome links.
const tourQuery = "SELECT from_name, count(*) AS messages FROM my_email GROUP BY 1 ORDER BY 2 DESC"

// tourStop is a link of the welcome.
type tourStop struct{ title, about, path string }

func (f *firm) tour() []tourStop {
	return []tourStop{
		{"Open the dashboard", "Four charts of the firm's orders. One of them joins the customers with your mail.",
			"/sql/" + firmDatabase + "/dashboard"},
		{"Ask your mail a question", "Your mailbox is also a table. Who writes most?", "/sql/mail?sql=" + url.QueryEscape(tourQuery)},
		{"See why a message is spam", "The filter gives each of its reasons, with the points.",
			fmt.Sprintf("/mail/b/%d/%d", f.junk.ID, f.junk.UIDNext-1)},
		{"Look at the cluster", "This demo is one node. With three, any one may die.", "/admin/cluster"},
		{"Send some mail yourself", "Commands for SPF, a forgery and a challenge.", "/docs/demo"},
	}
}

// welcome returns the first message, with a tour of the pages at an address.
func (f *firm) welcome(pages string) firmMessage {
	const greeting = "Hello Ann,"
	const opening = "this server runs on your own machine. It holds a year of a small workshop's mail and orders, " +
		"with its calendar and customers. Nothing that you do here leaves your computer."

	text := greeting + "\n\n" + opening + "\n"
	page := "<p>" + greeting + "</p><p>" + html.EscapeString(opening) + "</p>"
	for _, stop := range f.tour() {
		link := "http://" + cmp.Or(pages, demoSettings().Listen[config.ListenHTTP]) + stop.path
		text += fmt.Sprintf("\n%s. %s\n%s\n", stop.title, stop.about, link)
		page += fmt.Sprintf(`<p><a href="%s"><b>%s</b></a><br>%s</p>`, link, stop.title, html.EscapeString(stop.about))
	}

	m := f.received(mail.Address{Name: "Trivet", Address: "postmaster@" + config.DemoDomain}, 0, "Welcome to Trivet",
		compose.Alternative(compose.Text(text), compose.HTML(page)))
	m.flags = 0
	return m
}

// deliverSpam sends the tour's spam by SMTP, so that the filter gives its reasons.
func deliverSpam(ctx context.Context, address, to string) error {
	const from = "win@prizes.example"
	spam := "From: PayPal <" + from + ">\r\nTo: " + to + "\r\nSubject: Your prize is waiting\r\n\r\n" +
		"Verify your account at http://192.0.2.7/login\r\n"

	return withDemoClient(ctx, address, func(client *gosmtp.Client) error {
		return client.SendMail(from, []string{to}, strings.NewReader(spam))
	})
}
