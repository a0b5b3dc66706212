package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/smtp"
	"net/textproto"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	account, password = "you@example.org", "long-enough"

	smtpPort, imapPort, sqlPort, httpPort = ":7925", ":7943", ":7932", ":7980"
)

// protocol stores a mark, without a second try, and reads all marks.
type protocol struct {
	write func(host, database, mark string) error
	read  func(host, database string) (string, error)
}

var protocols = map[string]protocol{
	"smtp": {writeSMTP, readMail},
	"imap": {writeIMAP, readMail},
	"sql":  {writeSQL, readRows},
	"http": {writeHTTP, readRows},
}

func message(mark string) string {
	return "From: me@example.net\r\nSubject: " + mark + "\r\n\r\nHello\r\n"
}

func insert(mark string) string { return "INSERT INTO t VALUES ('" + mark + "')" }

func dial(address string) (net.Conn, error) {
	conn, err := net.DialTimeout("tcp", address, patience)
	if err != nil {
		return nil, err
	}
	return conn, conn.SetDeadline(time.Now().Add(patience))
}

func writeSMTP(host, _, mark string) error {
	conn, err := dial(host + smtpPort)
	if err != nil {
		return err
	}
	defer conn.Close()
	c, err := smtp.NewClient(conn, host)
	if err != nil {
		return err
	}
	err = cmp.Or(c.Hello("client.example.net"), c.Mail("me@example.net"), c.Rcpt(account))
	if err != nil {
		return err
	}
	data, err := c.Data()
	if err != nil {
		return err
	}
	_, err = io.WriteString(data, message(mark))
	return cmp.Or(err, data.Close(), c.Quit())
}

func writeIMAP(host, _, mark string) error {
	_, err := askIMAP(host, fmt.Sprintf("APPEND INBOX {%d+}\r\n%s", len(message(mark)),
		message(mark)))
	return err
}

func readMail(host, _ string) (string, error) { return askIMAP(host, "FETCH 1:* ENVELOPE") }

// askIMAP returns all that the server says in a session with one command on the inbox.
func askIMAP(host, command string) (string, error) {
	conn, err := dial(host + imapPort)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	var said strings.Builder
	c, login := textproto.NewConn(conn), "LOGIN "+account+" "+password
	for _, command := range []string{login, "SELECT INBOX", command, "LOGOUT"} {
		line, err := "", c.PrintfLine("a %s", command)
		for err == nil && !strings.HasPrefix(line, "a ") {
			line, err = c.ReadLine()
			fmt.Fprintln(&said, line)
		}
		if !strings.HasPrefix(line, "a OK") {
			return "", fmt.Errorf("%.6s: %q, %v", command, line, err)
		}
	}
	return said.String(), nil
}

func writeSQL(host, database, mark string) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	conn, err := pgconn.Connect(ctx, fmt.Sprintf(
		"host=%s port=%s user=%s password=%s dbname=%s sslmode=disable",
		host, sqlPort[1:], account, password, database))
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	for _, statement := range []string{"BEGIN", insert(mark), "COMMIT"} {
		if err := conn.Exec(ctx, statement).Close(); err != nil {
			return err
		}
	}
	return nil
}

func writeHTTP(host, database, mark string) error {
	_, err := postSQL(host, database, insert(mark))
	return err
}

func readRows(host, database string) (string, error) {
	return postSQL(host, database, "SELECT mark FROM t")
}

// postSQL keeps its connection alive. Its body cannot be rewound, so net/http sends it only once.
func postSQL(host, database, statement string) (string, error) {
	body := fmt.Sprintf(`{"database": %q, "statements": [{"sql": %q}]}`, database, statement)
	request, err := http.NewRequest(http.MethodPost, "http://"+host+httpPort+"/api/v1/sql",
		io.NopCloser(strings.NewReader(body)))
	if err != nil {
		return "", err
	}
	request.SetBasicAuth(account, password)
	response, err := (&http.Client{Timeout: patience}).Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, answer)
	}
	return string(answer), err
}
