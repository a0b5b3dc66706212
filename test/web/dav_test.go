package web

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

func davAt(n *harness.Node, user, method, path, body string, fields ...string) harness.DAVAnswer {
	via := n.Transport()
	defer via.CloseIdleConnections()
	return harness.DAVAsk(via, user, method, "http://"+n.Listen["http"]+path, body, fields...)
}

// davScript plays a file of testdata/dav, whose README has the syntax.
type davScript struct {
	node  *harness.Node
	far   *harness.Sink
	sent  int // messages of far that were looked at
	names map[string]string
}

// TestDAV plays what clients send, and holds the answers to what they need.
func TestDAV(t *testing.T) {
	t.Parallel()
	w, dir := harness.NewWorld(t), t.TempDir()
	files := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer files.Close()
	n := &harness.Node{T: t, Data: t.TempDir(), Listen: harness.UsualListeners(t),
		Flags: append(w.Flags(domain), "--egress-allow", "127.0.0.1"),
		Env:   []string{"TRIVET_CLOCK_FILE=" + filepath.Join(dir, "clock")}}
	n.Listen["https"] = freeport.Addr(t)
	n.Command(password, "setup", "admin@"+domain, "--password-stdin", "--listen", n.ListenFlag())
	n.Start()
	defer n.Stop()
	s := davScript{node: n, far: w.Sink("far.example"), names: map[string]string{
		"dir": dir, "files": files.URL, "self": "http://" + n.Listen["http"], "bell": "\a",
		"soon": time.Now().UTC().Add(40 * time.Minute).Format("20060102T150405Z"),
		"huge": strings.Repeat("x", 2<<20), "large": strings.Repeat("QUJD", 300_000),
		"ns": `xmlns="DAV:" xmlns:C="urn:ietf:params:xml:ns:caldav" ` +
			`xmlns:R="urn:ietf:params:xml:ns:carddav" xmlns:I="http://apple.com/ns/ical/"`,
		"begin": "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT",
		"end":   "END:VEVENT\r\nEND:VCALENDAR",
	}}
	w.Record(`_dmarc.far.example. 60 IN TXT "v=DMARC1; p=none"`)
	w.Address("unproved.example")
	scripts, _ := filepath.Glob("testdata/dav/*.txt")
	for _, file := range scripts {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		line := 1
		for i, step := range strings.Split(string(text), "\n> ") {
			if i > 0 {
				s.play(t, fmt.Sprintf("%s:%d", file, line), strings.Split(step, "\n"))
			}
			line += strings.Count(step, "\n") + 1
		}
	}
	n.Verify()
}

func (s *davScript) expand(line string) string {
	line = os.Expand(line, func(name string) string { return s.names[name] })
	return strings.ReplaceAll(line, "@@", "@"+domain)
}

func (s *davScript) play(t *testing.T, where string, lines []string) {
	var fields, checks []string
	body := ""
	for _, line := range lines[1:] {
		switch mark, rest, _ := strings.Cut(s.expand(line), " "); {
		case line == "" || mark == "#":
		case mark == ":":
			fields = append(fields, rest)
		case len(mark) == 1:
			checks = append(checks, mark+rest)
		default:
			body += s.expand(line) + "\r\n"
		}
	}
	command, waits := strings.CutPrefix(s.expand(lines[0]), "until ")
	for begun := time.Now(); ; time.Sleep(harness.Backoff(begun)) {
		got := s.run(strings.Fields(command), body, fields)
		wrong := s.check(got, checks)
		if wrong == "" {
			return
		}
		if !waits || t.Failed() && time.Since(begun) > patience/6 || time.Since(begun) > patience {
			t.Errorf("%s: %s: want%.500s\n%.2500s", where, command, wrong, got)
			return
		}
	}
}

func (s *davScript) check(got string, checks []string) (wrong string) {
	status := `2\d\d|ok`
	for _, c := range checks {
		holds := true
		text := c[1:]
		switch c[0] {
		case '<':
			status = text
		case '+', '-':
			holds = strings.Contains(got, text) == (c[0] == '+')
		case '=':
			name, pattern, _ := strings.Cut(text, " ")
			match := regexp.MustCompile(pattern).FindStringSubmatch(got)
			if holds = match != nil; holds {
				s.names[name] = match[len(match)-1]
			}
		}
		if !holds {
			wrong += "\n\t" + c
		}
	}
	if !regexp.MustCompile(`^(` + status + `)\n`).MatchString(got) {
		wrong += " status " + status
	}
	return wrong
}

// run returns a status on a line of its own, and then all that there is to check.
func (s *davScript) run(words []string, body string, fields []string) string {
	var out []byte
	var err error
	switch words[0] {
	case "let":
		s.names[words[1]] = strings.TrimSpace(body)
	case "file":
		err = os.WriteFile(filepath.Join(s.names["dir"], words[1]), []byte(body), 0o600)
	case "trivet":
		if body != "" {
			words = append(words, body)
		}
		out, err = s.node.Try(password, words[1:]...)
	case "mail":
		err = s.mail(words[1], words[2], body)
	case "inbox":
		out = []byte(davDecoded(s.node.InboxOf(words[1])))
	case "sent":
		s.node.Drained()
		var messages []string
		for _, m := range s.far.Got()[s.sent:] {
			messages, s.sent = append(messages, fmt.Sprint(m.To)+m.Data), s.sent+1
		}
		out = []byte(davDecoded(messages))
	default:
		a := davAt(s.node, strings.TrimPrefix(words[0], "nobody"), words[1], words[2], body,
			fields...)
		var header strings.Builder
		a.Header.Write(&header)
		return fmt.Sprintf("%d\n%s\n%s", a.Status, &header, davUnfold.Replace(a.Body))
	}
	if err != nil {
		return "failed\n" + string(out) + err.Error()
	}
	return "ok\n" + string(out)
}

var (
	davUnfold  = strings.NewReplacer("\r\n ", "", "&#13;\n ", "")
	davEncoded = regexp.MustCompile(`QkVHSU46VkNB[^-]*`) // BEGIN:VCA in base64
)

func davDecoded(messages []string) string {
	return fmt.Sprintf("%d messages\n", len(messages)) +
		davEncoded.ReplaceAllStringFunc(strings.Join(messages, "\n"), func(encoded string) string {
			data, _ := base64.StdEncoding.DecodeString(encoded)
			return davUnfold.Replace(string(data))
		})
}

func (s *davScript) mail(from, to, calendar string) error {
	c, err := harness.DialSMTP(s.node.At("smtp"))
	if err != nil {
		return err
	}
	defer c.Close()
	text := fmt.Appendf(nil, "From: %s\r\nTo: %s\r\nSubject: Meeting\r\nDate: %s\r\n"+
		"Message-ID: <%d.%[1]s>\r\nMIME-Version: 1.0\r\nContent-Type: text/calendar\r\n\r\n%[5]s",
		from, to, time.Now().Format(time.RFC1123Z), time.Now().UnixNano(), calendar)
	_, err = c.Post(from, text, [2]string{}, to)
	return err
}
