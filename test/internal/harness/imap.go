package harness

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/emersion/go-imap/v2"
)

// Want sends a command that must succeed with some text in its reply.
func (r *RawIMAP) Want(command, text string) {
	r.T.Helper()
	reply := r.Command("%s", command)
	if !r.Succeeded(reply) || !bytes.Contains(reply, []byte(text)) {
		r.T.Errorf("%s answers %q, without %q", command, reply, text)
	}
}

// RawIMAP is a session without a client library.
type RawIMAP struct {
	net.Conn
	T   testing.TB
	In  *bufio.Reader
	Tag int
}

func (n *Node) RawIMAP(account string) *RawIMAP {
	n.T.Helper()
	conn, err := Dial(n.At("imap"), Patience)
	if err != nil {
		n.T.Fatal(err)
	}
	r := NewRawIMAP(n.T, conn)
	r.Command(`LOGIN "%s@%s" "%s"`, account, Domain, Password)
	r.Command("SELECT INBOX")
	return r
}

// NewRawIMAP waits for the greeting.
func NewRawIMAP(t testing.TB, conn net.Conn) *RawIMAP {
	t.Helper()
	r := &RawIMAP{Conn: conn, T: t, In: bufio.NewReader(conn)}
	r.SetDeadline(time.Now().Add(Patience))
	if _, err := r.In.ReadBytes('\n'); err != nil {
		t.Fatal(err)
	}
	return r
}

// Succeeded reports whether the reply to the last command is OK.
func (r *RawIMAP) Succeeded(reply []byte) bool {
	ok := fmt.Appendf(nil, "t%d OK", r.Tag)
	return bytes.HasPrefix(reply, ok) || bytes.Contains(reply, append([]byte("\r\n"), ok...))
}

var LiteralEnd = regexp.MustCompile(`~?\{([0-9]+)\}\r\n$`)

// Command sends one command and returns all up to its tagged reply.
func (r *RawIMAP) Command(format string, args ...any) []byte {
	r.T.Helper()
	r.Tag++
	tag := fmt.Sprintf("t%d", r.Tag)
	r.SetDeadline(time.Now().Add(Patience))
	if _, err := fmt.Fprintf(r, tag+" "+format+"\r\n", args...); err != nil {
		r.T.Fatal(err)
	}
	var reply bytes.Buffer
	for {
		line, err := r.In.ReadBytes('\n')
		reply.Write(line)
		if err != nil {
			r.T.Fatalf("%s: %v after %.300q", format, err, reply.Bytes())
		}
		if m := LiteralEnd.FindSubmatch(line); m != nil {
			r.ReadLiteral(&reply, string(m[1]))
			continue
		}
		if bytes.HasPrefix(line, []byte(tag+" ")) {
			return reply.Bytes()
		}
	}
}

// ReadLiteral adds a literal of size octets to a reply.
func (r *RawIMAP) ReadLiteral(reply *bytes.Buffer, size string) {
	r.T.Helper()
	n, err := strconv.ParseInt(size, 10, 64)
	if err != nil {
		r.T.Fatal(err)
	}
	if _, err := io.CopyN(reply, r.In, n); err != nil {
		r.T.Fatal(err)
	}
}

// IMAPOpens reports whether a password opens IMAP.
func (n *Node) IMAPOpens(user, password string) bool {
	n.T.Helper()
	c, err := Dial(n.At("imap"), Patience)
	if err != nil {
		n.T.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(Patience))
	fmt.Fprintf(c, "a LOGIN \"%s\" \"%s\"\r\n", user, password)
	lines := bufio.NewScanner(c)
	for lines.Scan() {
		if answer, ok := strings.CutPrefix(lines.Text(), "a "); ok {
			return strings.HasPrefix(answer, "OK")
		}
	}
	n.T.Fatalf("IMAP: %v", lines.Err())
	return false
}

func Ptr[T any](v T) *T { return &v }

// Tells sends a command and demands that its reply has all of the parts.
func (r *RawIMAP) Tells(command string, parts ...string) {
	r.T.Helper()
	reply := r.Command("%s", command)
	for _, part := range parts {
		if !bytes.Contains(reply, []byte(part)) {
			r.T.Errorf("%.200q:\n%q\nhas no %q", command, reply, part)
		}
	}
}

func (r *RawIMAP) Append(mailbox, text string) {
	r.T.Helper()
	text = strings.ReplaceAll(text, "\n", "\r\n")
	r.Tells(fmt.Sprintf("APPEND %s {%d+}\r\n%s", mailbox, len(text), text), "OK [APPENDUID")
}

// Fingerprint is what INBOX of an account has, in the order of dates and sizes.
func (n *Node) Fingerprint(account string) string {
	r := n.RawIMAP(account)
	defer r.Close()
	r.Want("SELECT INBOX", "OK")
	reply := string(r.Command("SORT (ARRIVAL SUBJECT) UTF-8 ALL"))
	_, list, _ := strings.Cut(reply, "* SORT ")
	list, _, _ = strings.Cut(list, "\r\n")
	var b strings.Builder
	for _, number := range strings.Fields(list) {
		b.Write(r.Command("FETCH %s (FLAGS INTERNALDATE RFC822.SIZE BODY.PEEK[])", number))
	}
	text := strings.ReplaceAll(b.String(), `\Recent`, "")
	return untagged(text)
}

// untagged takes out what differs between two sessions: tags, numbers and empty flags.
func untagged(text string) string {
	var out []string
	for _, line := range strings.Split(text, "\r\n") {
		if strings.HasPrefix(line, "t") && strings.Contains(line, " OK FETCH") || strings.HasPrefix(line, "* FLAGS") {
			continue
		}
		if _, rest, ok := strings.Cut(line, " FETCH "); ok {
			line = strings.ReplaceAll(rest, " )", ")")
		}
		out = append(out, line)
	}
	return strings.Join(out, "\n")
}

func DialRaw(t *testing.T, addr string) *RawIMAP {
	t.Helper()
	conn, err := Dial(addr, Patience)
	if err != nil {
		t.Fatal(err)
	}
	return NewRawIMAP(t, conn)
}

// Subjects checks the subjects of an account's messages, each written as FOLDER:SUBJECT.
func (n Office) Subjects(user, want string) {
	n.T.Helper()
	n.Has(n.SQL(user, "SELECT '(' || coalesce(group_concat(m, ' '), '') || ')' FROM "+
		"(SELECT mailbox || ':' || subject AS m FROM message ORDER BY 1)"), "("+want+")")
}

func Base64Of(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

// Must sends commands that have to succeed.
func (r *RawIMAP) Must(commands ...string) {
	r.T.Helper()
	for _, c := range commands {
		if reply := r.Command("%s", c); !r.Succeeded(reply) {
			r.T.Errorf("%s: %.300s", c, reply)
		}
	}
}

// RecentFlag belongs to a session.
var RecentFlag = regexp.MustCompile(`\\Recent | ?\\Recent`)

// ThreadIDs returns the THREADIDs of a mailbox of ann.
func (n *Node) ThreadIDs(mailbox string) (ids []string) {
	n.T.Helper()
	r := n.RawIMAP("ann")
	defer r.Close()
	r.Command("EXAMINE %s", mailbox)
	reply := string(r.Command("FETCH 1:* THREADID"))
	for _, m := range regexp.MustCompile(`THREADID \((\w+)\)`).FindAllStringSubmatch(reply, -1) {
		ids = append(ids, m[1])
	}
	return ids
}

// AppendReply appends message number i of a chain that has only In-Reply-To.
func (n *Node) AppendReply(mailbox string, i int) {
	n.T.Helper()
	r := n.RawIMAP("ann")
	defer r.Close()
	r.Append(mailbox, fmt.Sprintf("Message-ID: <%d@x>\nIn-Reply-To: <%d@x>\n\ntext\n", i, i-1))
}

// MailboxSize is how many messages a mailbox has.
func (n *Node) MailboxSize(account, mailbox string) uint32 {
	n.T.Helper()
	c := n.DialIMAP(account)
	defer c.Close()
	status, err := c.Status(mailbox, &imap.StatusOptions{NumMessages: true}).Wait()
	if err != nil {
		n.T.Fatal(err)
	}
	return *status.NumMessages
}
