package node

import (
	"io"
	"net/smtp"
	"net/textproto"
	"strings"
	"testing"

	"trivet/node/config"
)

func TestPolicyAppliesWithoutARestart(t *testing.T) {
	t.Parallel()
	n, _ := startNode(t)
	l := &lifeCycle{T: t, node: n}
	address := n.Listeners[config.ListenSMTP].Addr().String()
	message := []byte("From: pat@example.net\r\n\r\n" + strings.Repeat("a line\r\n", 375))

	for _, c := range []struct {
		size string
		fits bool
	}{{"2000", false}, {"90000000", true}} {
		l.do("policy.set", `"force":true,"name":"max-message-size","value":"`+c.size+`"`)

		client, err := smtp.Dial(address)
		l.must(err)
		if _, size := client.Extension("SIZE"); size != c.size {
			t.Errorf("SMTP announces the size %q, want %s", size, c.size)
		}

		l.must(client.Mail("pat@example.net"), client.Rcpt("admin@example.org"))
		body, err := client.Data()
		l.must(err)
		_, _ = body.Write(message) // Close reports an error
		if err := body.Close(); (err == nil) != c.fits {
			t.Errorf("with a limit of %s, the delivery gives %v", c.size, err)
		}
		client.Close()

		imap, err := textproto.Dial("tcp", n.Listeners[config.ListenIMAP].Addr().String())
		l.must(err)
		l.must(imap.PrintfLine("a LOGIN admin@example.org \"correct horse\"\r\nb CAPABILITY\r\nc LOGOUT"))
		if answers, _ := io.ReadAll(imap.R); !strings.Contains(string(answers), "APPENDLIMIT="+c.size) {
			t.Errorf("IMAP answers %s, want the limit %s", answers, c.size)
		}
		imap.Close()
	}
}
