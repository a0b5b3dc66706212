// Package conntest provides a server and a client for tests of protocols that consist of lines.
package conntest

import (
	"bufio"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"
)

// patience is far beyond what any response takes.
const patience = 2 * time.Minute

// Client is a raw connection. Its methods fail the test on errors.
type Client struct {
	net.Conn
	t testing.TB
	r *bufio.Reader
}

// Dial connects to a server until the end of the test.
func Dial(t testing.TB, address string) *Client {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &Client{conn, t, bufio.NewReader(conn)}
}

// StartTLS continues over TLS, with any certificate.
func (c *Client) StartTLS() {
	c.Conn = tls.Client(c.Conn, &tls.Config{InsecureSkipVerify: true})
	c.r = bufio.NewReader(c.Conn)
}

// Line returns the next line without its CRLF, or "EOF" at the end of the connection.
func (c *Client) Line() string {
	c.t.Helper()
	c.SetDeadline(time.Now().Add(patience))
	line, err := c.r.ReadString('\n')
	if errors.Is(err, io.EOF) {
		return "EOF"
	}
	if err != nil {
		c.t.Fatalf("after %q: %v", line, err)
	}
	return strings.TrimSuffix(line, "\r\n")
}

// Until reads up to a line that matches a pattern, and returns the lines before it.
func (c *Client) Until(pattern string) (lines []string) {
	c.t.Helper()
	for last := compile(pattern); ; {
		line := c.Line()
		if last.MatchString(line) {
			return lines
		}
		lines = append(lines, line)
		if line == "EOF" {
			c.t.Fatalf("no %q in %.200q", pattern, lines)
		}
	}
}

// Expect reads a line for each pattern, in which "…" stands for any text.
func (c *Client) Expect(patterns ...string) {
	c.t.Helper()
	for _, p := range patterns {
		if line := c.Line(); !compile(p).MatchString(line) {
			c.t.Fatalf("got %.200q, want %.200q", line, p)
		}
	}
}

// Say sends a line and calls [Client.Expect].
func (c *Client) Say(line string, patterns ...string) {
	c.t.Helper()
	c.SetDeadline(time.Now().Add(patience))
	if _, err := io.WriteString(c, line+"\r\n"); err != nil {
		c.t.Fatal(err)
	}
	c.Expect(patterns...)
}

func compile(pattern string) *regexp.Regexp {
	return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), "…", ".*") + "$")
}

// Plain returns the message of SASL PLAIN, in base64.
func Plain(user, password string) string {
	return base64.StdEncoding.EncodeToString([]byte("\x00" + user + "\x00" + password))
}
