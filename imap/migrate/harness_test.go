package migrate

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"trivet/auth"
	"trivet/imap"
	"trivet/imap/wire"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// listen serves the connections to a free port until the test ends.
func listen(t *testing.T, serve func(net.Conn)) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go serve(conn)
		}
	}()
	return l.Addr().String()
}

const password = "tripod"

var verifier = sync.OnceValues(func() (storage.Verifier, error) { return auth.NewVerifier(password) })

// trivet is an IMAP server on a real store.
type trivet struct {
	store    *storage.Store
	server   *imap.Server
	accounts int
}

func newTrivet(t *testing.T, limits imap.Limits) *trivet {
	return serveStore(t, storagetest.Open(t, storage.Config{}), limits)
}

func serveStore(t *testing.T, store *storage.Store, limits imap.Limits) *trivet {
	_, err := store.CreateDomain(t.Context(), "example.org")
	must(t, err)
	server := imap.NewServer(imap.Config{Store: store, Limits: limits, Imported: store.Imported,
		Auth: auth.NewAuthenticator(store, auth.Config{})})
	t.Cleanup(func() { server.Shutdown(context.Background()) })
	return &trivet{store: store, server: server}
}

// account is one of a trivet, with the journal of its imports.
type account struct {
	*trivet
	t                       *testing.T
	address, local, journal string
	session                 func() *Session
}

func (v *trivet) newAccount(t *testing.T) *account {
	v.accounts++
	a := &account{trivet: v, t: t, address: fmt.Sprintf("u%d@example.org", v.accounts),
		journal: filepath.Join(t.TempDir(), "journal")}
	secret, err := verifier()
	must(t, err)
	made, err := v.store.CreateAccount(t.Context(),
		storage.NewAccount{Address: a.address, Verifier: secret})
	must(t, err)
	a.local = listen(t, func(conn net.Conn) {
		v.server.ServeAs(conn, auth.Identity{AccountID: made.ID, Address: a.address})
	})
	a.session = func() *Session {
		conn, err := net.Dial("tcp", a.local)
		must(t, err)
		d, err := NewSession(conn)
		must(t, err)
		return d
	}
	return a
}

func newAccount(t *testing.T) *account { return newTrivet(t, imap.Limits{}).newAccount(t) }

// public serves ordinary clients, and returns the server as --server names it.
func (a *account) public() Server {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(a.t, err)
	go a.server.Serve(l)
	server, err := ParseServer("imap://" + l.Addr().String())
	must(a.t, err)
	return server
}

func (a *account) do(commands ...string) (answers string) {
	a.t.Helper()
	d := a.session()
	defer d.close()
	for _, command := range commands {
		lines, err := d.do(command)
		must(a.t, err)
		answers += strings.Join(lines, "\n") + "\n"
	}
	return answers
}

func (a *account) add(mailbox, flags, text string) {
	a.t.Helper()
	a.do(fmt.Sprintf("APPEND %s (%s) {%d+}\r\n%s", quoteIMAP(mailbox), flags, len(text), text))
}

type silent struct{}

func (silent) Begin(string, int) {}
func (silent) Step(int)          {}
func (silent) End()              {}

// try imports, and checks that the balance adds up.
func (a *account) try(src Source, o Options) (Imported, error) {
	a.t.Helper()
	defer src.Close()
	if o.Largest == 0 {
		o.Largest = MaxMessage
	}
	r, err := Import(a.t.Context(), a.session(), src, a.journal, o, silent{})
	if r.Found != r.Messages+r.Already+len(r.Skipped)+r.SkippedMore || r.SkippedMore < 0 {
		a.t.Errorf("the balance is off: %+v", r)
	}
	return r, err
}

// run imports, and expects so many messages to be imported, already here and skipped.
func (a *account) run(src Source, o Options, imported, already, skipped int) Imported {
	a.t.Helper()
	r, err := a.try(src, o)
	must(a.t, err)
	if r.Messages != imported || r.Already != already || len(r.Skipped)+r.SkippedMore != skipped {
		a.t.Errorf("want %d imported, %d already here, %d skipped: %+v", imported, already, skipped, r)
	}
	return r
}

var subjectField = regexp.MustCompile(`Subject: (.*)\r\n`)

// mail returns "subject flags" of each message by mailbox, and leaves out empty standard mailboxes.
func (a *account) mail() map[string][]string {
	a.t.Helper()
	who, err := a.store.AccountByAddress(a.t.Context(), a.address)
	must(a.t, err)
	boxes, err := a.store.Mailboxes(a.t.Context(), who.ID)
	must(a.t, err)
	d, all := a.session(), map[string][]string{}
	defer d.close()
	for _, box := range boxes {
		if box.SpecialUse == storage.UseNone && box.Name != storage.Inbox {
			all[box.Name] = nil
		}
		present, err := d.open("EXAMINE", box.Name)
		must(a.t, err)
		for uids := range slices.Chunk(present.uids(), 2) { // within any limit of a test
			must(a.t, d.fetchBodies(uidSets(uids)[0], func(m outgoing, r io.Reader) error {
				text, err := io.ReadAll(r)
				line := string(subjectField.FindSubmatch(text)[1]) + " " + m.list()
				all[box.Name] = append(all[box.Name], strings.TrimSpace(line))
				return err
			}))
		}
		slices.Sort(all[box.Name])
	}
	return all
}

// has expects mail, as lines "mailbox: subject flags, subject flags".
func (a *account) has(want ...string) {
	a.t.Helper()
	var got []string
	for name, messages := range a.mail() {
		got = append(got, strings.TrimSpace(name+": "+strings.Join(messages, ", ")))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		a.t.Errorf("the account has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// says expects each text in a list of a report.
func says(t *testing.T, list []string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if all := strings.Join(list, "\n"); !strings.Contains(all, text) {
			t.Errorf("no %q in\n%s", text, all)
		}
	}
}

func letter(subject string) string { return "Subject: " + subject + "\r\n\r\ntext\r\n" }

func mboxOf(subjects ...string) (file string) {
	for _, subject := range subjects {
		file += "From x@example.org Mon Nov  2 10:00:00 2026\r\n" + letter(subject) + "\r\n"
	}
	return file
}

// writeFiles writes files, by their paths, into a new directory.
func writeFiles(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(text), 0o600))
	}
	return dir
}

func openMaildir(t *testing.T, dir string) Source {
	src, err := OpenMaildir(dir)
	must(t, err)
	return src
}

func openMbox(dir string) Source { return Mbox{Root: dir, Largest: MaxMessage} }

// oldServer is an IMAP server with the prefix "INBOX.", as Courier and Cyrus have it.
type oldServer struct {
	sync.Mutex
	boxes   map[string]*oldMailbox
	address string
	// interrupt may return a response to replace that to a command after a login with a token.
	interrupt func(login string) string
}

type oldMailbox struct {
	attributes string
	validity   int
	refuses    bool
	listed     string       // its name as LIST sends it; empty: in modified UTF-7
	messages   []oldMessage // their UIDs are their positions
}

type oldMessage struct {
	text, flags string
	// fails is "list" or "body" if the server hangs up when asked for that, or "refuse".
	fails string
}

func newOldServer(t *testing.T, boxes map[string]*oldMailbox) *oldServer {
	s := &oldServer{boxes: boxes}
	s.address = listen(t, s.serve)
	return s
}

func holding(subjects ...string) *oldMailbox {
	box := &oldMailbox{}
	for _, subject := range subjects {
		box.messages = append(box.messages, oldMessage{text: letter(subject)})
	}
	return box
}

func (s *oldServer) change(f func()) {
	s.Lock()
	defer s.Unlock()
	f()
}

func (s *oldServer) open(t *testing.T) Source {
	server, err := ParseServer("imap://" + s.address)
	must(t, err)
	return logIn(t, server, "ann")
}

func logIn(t *testing.T, server Server, user string) Source {
	src := &IMAP{Server: server, User: user, Most: 1000, Dial: new(net.Dialer).DialContext}
	must(t, src.Open(t.Context(), password))
	return src
}

func (s *oldServer) serve(conn net.Conn) {
	defer conn.Close()
	const capabilities = "CAPABILITY IMAP4rev1 NAMESPACE SASL-IR AUTH=XOAUTH2"
	fmt.Fprintf(conn, "* OK [%s] hello\r\n", capabilities)
	var box *oldMailbox
	var login []byte
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		tag, command, _ := strings.Cut(lines.Text(), " ")
		verb, rest, _ := strings.Cut(strings.TrimPrefix(command, "UID "), " ")
		var out strings.Builder
		status := "OK [" + capabilities + "] done"
		s.Lock()
		if login != nil && verb != "CAPABILITY" {
			if response := s.interrupt(string(login)); strings.HasPrefix(response, "*") {
				verb, status = "", ""
				out.WriteString(response + "\r\n")
			} else if response != "" {
				verb, status = "", strings.TrimPrefix(response, "TAG ")
			}
		}
		switch verb {
		case "CAPABILITY":
			out.WriteString("* " + capabilities + "\r\n")
		case "AUTHENTICATE":
			login, _ = base64.StdEncoding.DecodeString(strings.TrimPrefix(rest, "XOAUTH2 "))
		case "NAMESPACE":
			out.WriteString("* NAMESPACE ((\"INBOX.\" \".\")) NIL NIL\r\n")
		case "LIST":
			for _, name := range slices.Sorted(maps.Keys(s.boxes)) {
				fmt.Fprintf(&out, "* LIST (%s) \".\" %s\r\n", s.boxes[name].attributes,
					cmp.Or(s.boxes[name].listed, quoteIMAP(wire.EncodeUTF7(name))))
			}
		case "EXAMINE":
			name, err := wire.DecodeUTF7(strings.Trim(rest, `"`))
			if err != nil {
				name = strings.Trim(rest, `"`)
			}
			if box = s.boxes[name]; box == nil || box.refuses {
				status = "NO [NOPERM] Permission denied"
			} else {
				fmt.Fprintf(&out, "* %d EXISTS\r\n* OK [UIDVALIDITY %d] ok\r\n", len(box.messages),
					box.validity+1)
				for _, m := range box.messages[:min(1, len(box.messages))] {
					fmt.Fprintf(&out, "* FLAGS (%s)\r\n* OK [PERMANENTFLAGS (%[1]s)] ok\r\n", m.flags)
				}
			}
		case "FETCH":
			status = box.fetch(&out, rest)
		}
		s.Unlock()
		io.WriteString(conn, out.String())
		if status == "" {
			return
		}
		fmt.Fprintf(conn, "%s %s\r\n", tag, status)
	}
}

// fetch returns the status of the command; empty: the server hangs up.
func (box *oldMailbox) fetch(w io.Writer, arguments string) (status string) {
	set, items, _ := strings.Cut(arguments, " ")
	status = "OK done"
	for i, m := range box.messages {
		if !inSet(set, i+1) {
			continue
		}
		head := fmt.Sprintf("* %d FETCH (UID %[1]d ", i+1)
		switch body := strings.Contains(items, "BODY.PEEK[]"); {
		case !body && m.fails == "list":
			return ""
		case !body:
			fmt.Fprintf(w, "%sFLAGS (%s) INTERNALDATE \"17-Jul-2026 02:44:25 -0700\" RFC822.SIZE %d",
				head, m.flags, len(m.text))
			if strings.Contains(items, "HEADER") {
				fmt.Fprintf(w, " BODY[HEADER.FIELDS (Subject)] {%d}\r\n%s", len(m.text), m.text)
			}
			fmt.Fprint(w, ")\r\n")
		case m.fails == "body":
			fmt.Fprintf(w, "%sBODY[] {%d}\r\n%s", head, len(m.text), m.text[:len(m.text)-3])
			return ""
		case m.fails == "refuse":
			status = "NO Cannot read a message of ann/" + password
		default:
			fmt.Fprintf(w, "%sBODY[] {%d}\r\n%s)\r\n", head, len(m.text), m.text)
		}
	}
	return status
}

func inSet(set string, n int) bool {
	return slices.ContainsFunc(strings.Split(set, ","), func(part string) bool {
		first, last := 0, 0
		fmt.Sscanf(part, "%d:%d", &first, &last)
		return n == first || n > first && (n <= last || strings.HasSuffix(part, "*"))
	})
}
