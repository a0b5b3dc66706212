package compat

import (
	"fmt"
	"net/mail"
	"slices"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// addressCase has commands that decide where mail goes, and messages that show it.
type addressCase struct {
	files      map[string]string
	far        *harness.Sink // the server of far.example
	farAddress string
}

// addressPrograms puts the upgrade after the commands of each case, and before them.
func addressPrograms(t *testing.T, in inputs) (programs []program) {
	for _, name := range in.find(t, `more/addresses/[^/]+\.txtar`) {
		stored := newAddressCase(t, in.below(name))
		fresh := newAddressCase(t, in.below(name))
		configureAndSend := func(s *session) {
			fresh.configure(s)
			fresh.send(s)
		}

		programs = append(programs,
			program{name + " stored", stored.configure, stored.send},
			program{name + " new", func(*session) {}, configureAndSend})
	}
	return programs
}

func newAddressCase(t *testing.T, files map[string]string) addressCase {
	listener := listenAt(t, "127.0.0.1:0")
	far := &harness.Sink{}
	go far.Accept(listener)

	return addressCase{files, far, listener.Addr().String()}
}

// withOwnDomains gives the program its own domains in place of example.org and far.example.
func (s *session) withOwnDomains(text string) string {
	return strings.NewReplacer("example.org", s.host(), "far.example", s.id+".far.example").Replace(text)
}

// configure runs the commands. Their input is the file after "<", or else the password.
func (c addressCase) configure(s *session) {
	s.Command("", "domain", "add", s.host())
	s.Command("", "route", "set", s.withOwnDomains("far.example"), c.farAddress, "--tls", "none")

	for line := range strings.Lines(s.withOwnDomains(c.files["commands"])) {
		command, file, hasInput := strings.Cut(strings.TrimSpace(line), " < ")
		input := password
		if hasInput {
			input = s.withOwnDomains(c.files[file])
		}
		s.Command(input, strings.Fields(command)...)
	}
}

// send records the reply to each message, and the copies, automatic replies and bounces that it causes.
func (c addressCase) send(s *session) {
	before := c.arrivals(s)
	initial := len(before)

	for i, line := range slices.Collect(strings.Lines(c.files["messages"])) {
		from, to, _ := strings.Cut(s.withOwnDomains(strings.TrimSpace(line)), " to ")
		reply := s.replyCode(s.Inbound(from, to, harness.PlainMessage(from, to, fmt.Sprint("message", i))))
		s.Drained()

		after := c.arrivals(s)
		s.observe(line, fmt.Sprintf("%s %q", reply, addedTo(before, after)))
		before = after
	}

	if len(before) == initial {
		s.T.Errorf("%s: no message of %s arrived, want at least one", s.Program(), s.name)
	}
}

// arrivals lists the recipient and author of each message in the program's accounts and at the far server.
func (c addressCase) arrivals(s *session) []string {
	rows := s.queryMail(`SELECT account || ' ' || mailbox || ' from ' || from_address AS arrival
		FROM message WHERE account LIKE '%` + s.host() + `'`)
	all := strings.FieldsFunc(strings.TrimPrefix(rows, "arrival"), func(r rune) bool { return r == '\r' || r == '\n' })

	for _, got := range c.far.Got() {
		message, err := mail.ReadMessage(strings.NewReader(got.Data))
		s.must(err)
		author, err := mail.ParseAddress(message.Header.Get("From"))
		s.must(err)

		for _, to := range got.To {
			all = append(all, to+" from "+author.Address)
		}
	}
	return all
}

// addedTo returns the elements that after has more often than before, sorted.
func addedTo(before, after []string) []string {
	added := slices.Sorted(slices.Values(after))
	for _, old := range before {
		if i := slices.Index(added, old); i >= 0 {
			added = slices.Delete(added, i, i+1)
		}
	}
	return added
}
