package cluster

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/smtp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/test/internal/harness"
)

const (
	guestReader = "reader@example.org"
	mainProcess = "systemctl show --value -p MainPID trivet"
)

// runLoads checks that the node outlives the loads of a small machine, while mail flows.
func (g *guest) runLoads() {
	g.run("echo '" + password + "' | trivet account add " + guestReader + " --password-stdin; trivet listen sql :5432")
	for _, name := range smallDatabases {
		g.run("trivet database add " + name + " --dialect postgresql --owner " + guestReader)
	}
	before := g.run(mainProcess)

	loads := smallLoads{t: g.t, connect: g.connectSQL, send: sendToGuest, reader: g.logIn(), emulated: true}
	loads.whileMailFlows(func() {
		g.note("six busy databases")
		loads.busyDatabases()
		g.note("PDF files")
		loads.viewFiles()
	})

	g.t.Log(g.run("systemctl show -p MemoryPeak trivet; grep -H RssAnon $(pgrep -f ^trivet-pdf | sed 's,.*,/proc/&/status,') /proc/" + before + "/status"))
	if after := g.run(mainProcess); after != before {
		g.t.Errorf("the node's process %s has become %s", before, after)
	}
}

func (g *guest) connectSQL(database string) (*pgconn.PgConn, error) {
	config, err := pgconn.ParseConfig("postgres://" + guestAddress + "/" + database + "?sslmode=require")
	if err != nil {
		return nil, err
	}

	config.User, config.Password = guestReader, password
	return pgconn.ConnectConfig(g.t.Context(), config)
}

func sendToGuest(subject, rest string) error {
	client, err := smtp.Dial(guestAddress + ":25")
	if err != nil {
		return err
	}
	defer client.Close()

	for _, err := range []error{client.Hello("mx.example.net"), client.Mail(guideFriend), client.Rcpt(guestReader)} {
		if err != nil {
			return err
		}
	}

	data, err := client.Data()
	if err != nil {
		return err
	}

	now := time.Now()
	fmt.Fprintf(data, "From: %s\r\nTo: %s\r\nDate: %s\r\nMessage-ID: <%d@example.net>\r\nSubject: %s\r\n%s",
		guideFriend, guestReader, now.Format(time.RFC1123Z), now.UnixNano(), subject, rest)
	return data.Close()
}

func (g *guest) logIn() *harness.Caller {
	jar, _ := cookiejar.New(nil)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	reader := &harness.Caller{T: g.t, URL: "https://mail.example.org",
		Client: http.Client{Jar: jar, Transport: transport, Timeout: guestPatience}}

	if _, text, where := reader.Ask("/login", "address", guestReader, "password", password); !strings.HasPrefix(where, "/mail") {
		g.t.Fatalf("the login has led to %s:\n%s", where, text)
	}
	return reader
}

// hang freezes the node. systemd must replace it, and the administrator must hear of that.
func (g *guest) hang() {
	g.await("systemctl show --value -p WatchdogUSec trivet | grep -x 1min")
	frozen := g.run(mainProcess)
	g.run("kill -STOP " + frozen)

	g.await("test $(" + mainProcess + ") != " + frozen + " && systemctl is-active trivet")
	g.expect("journalctl -u trivet", "Watchdog timeout")
	g.awaitDelivery("Alert: crashes")
}
