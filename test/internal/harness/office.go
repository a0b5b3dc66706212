package harness

import (
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
)

// Office hosts a.example and b.example, and can send nothing on.
type Office struct{ *Node }

func NewOffice(t *testing.T, addresses ...string) Office {
	n := Office{SetUp(t, t.TempDir())}
	n.Listen["submission"] = freeport.Addr(t)
	n.Flags = []string{"--listen", n.ListenFlag(), "--housekeeping", "100ms",
		"--login-throttle=off"}
	n.Start()
	t.Cleanup(n.Stop)
	n.Run("route set * " + freeport.Addr(t) + " --tls none")
	n.Run("domain add a.example")
	n.Run("domain add b.example")
	n.Command("address,password\n"+strings.Join(append(addresses, ""), ","+Password+"\n"),
		"account", "import", "-")
	return n
}

func (n Office) Must(err error) {
	n.T.Helper()
	if err != nil {
		n.T.Fatal(err)
	}
}

// Has checks that a text has some others, and not those that begin with "!".
func (n Office) Has(text string, wanted ...string) string {
	n.T.Helper()
	for _, w := range wanted {
		if part, not := strings.CutPrefix(w, "!"); strings.Contains(text, part) == not {
			_, main, _ := strings.Cut(text, "<h1")
			n.T.Errorf("want %q in %.1500s %.1500s", w, strings.Split(text, "<!")[0], main)
		}
	}
	return text
}

func (n Office) Run(line string, wanted ...string) string {
	n.T.Helper()
	return n.Has(string(n.Command(Password, strings.Fields(line)...)), wanted...)
}

func (n Office) Refuses(line, why string) {
	n.T.Helper()
	_, err := n.Try(Password, strings.Fields(line)...)
	n.Has(fmt.Sprint(err), why)
}

func (n Office) Until(line, wanted string) {
	n.T.Helper()
	n.Wait(line+" says "+wanted, func() bool { return strings.Contains(n.Run(line), wanted) })
}

// Value is that of the first key of a name in some JSON.
func (n Office) Value(text, key string) string {
	n.T.Helper()
	m := regexp.MustCompile(`"` + key + `":"?([^",}]+)`).FindStringSubmatch(text)
	if m == nil {
		n.T.Fatalf("no %s in %s", key, text)
	}
	return m[1]
}

// Later restarts the node with its clock ahead, and confirms a jump of days.
func (n Office) Later(d time.Duration) {
	clock := filepath.Join(n.T.TempDir(), "clock")
	n.Must(os.WriteFile(clock, []byte(d.String()), 0o600))
	n.Stop()
	n.Env = []string{"TRIVET_CLOCK_FILE=" + clock}
	n.Start()
	if d > 72*time.Hour {
		n.Run("clock confirm")
	}
}

func (n Office) Connect() *RawIMAP {
	conn, err := Dial(n.At("imap"), Patience)
	n.Must(err)
	return NewRawIMAP(n.T, conn)
}

// IMAP logs in, and returns all replies.
func (n Office) IMAP(user, password string, commands ...string) string {
	c := n.Connect()
	defer c.Close()
	replies := c.Command("LOGIN %q %q", user, password)
	for _, command := range commands {
		replies = append(replies, c.Command("%s", command)...)
	}
	return string(replies)
}

// Mail submits a message, or brings it from outside.
func (n Office) Mail(from, subject string, to ...string) {
	n.T.Helper()
	listener := "submission"
	if from == Stranger {
		listener = "smtp"
	}
	c, err := DialSMTP(n.At(listener))
	n.Must(err)
	defer c.Close()
	if from != Stranger {
		n.Must(c.Authenticate(from, Password))
	}
	_, err = c.Post(from, PlainMessage(from, to[0], subject), [2]string{}, to...)
	n.Must(err)
}

const Stranger = "sender@elsewhere.example"

func (n Office) URL(path string) string { return "http://" + n.At("http") + path }

// Visitor is a browser without script. Its answers begin with the status.
type Visitor struct {
	Office
	Client *http.Client
}

func (n Office) Visitor(user string) Visitor {
	jar, err := cookiejar.New(nil)
	n.Must(err)
	v := Visitor{n, &http.Client{Jar: jar, Timeout: Patience}}
	if user != "" {
		n.Has(v.Post("/login", "next=/account&address="+user+"&password="+Password), "200 OK")
	}
	return v
}

func (v Visitor) Read(r *http.Response, err error) string {
	v.T.Helper()
	v.Must(err)
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	v.Must(err)
	return r.Status + " " + r.Header.Get("Location") + "\n" + string(body)
}

func (v Visitor) Get(path string) string { return v.Read(v.Client.Get(v.URL(path))) }

func (v Visitor) Post(path, form string) string {
	values, err := url.ParseQuery(form)
	v.Must(err)
	return v.Read(v.Client.PostForm(v.URL(path), values))
}

func (v Visitor) Bearing(token, path, body string) string {
	r, err := http.NewRequest(http.MethodPost, v.URL(path), strings.NewReader(body))
	v.Must(err)
	r.Header.Set("Authorization", "Bearer "+token)
	return v.Read(v.Client.Do(r))
}

// Site deploys one that only its owner may see.
func (n Office) Site(owner, text string) {
	dir := n.T.TempDir()
	n.Must(os.WriteFile(filepath.Join(dir, "index.html"), []byte(text), 0o600))
	n.Run("site add home --host home.example --allow " + owner)
	n.Run("site grant home " + owner + " owner")
	n.Run("site deploy home " + dir)
}

// Groupware gives an account an event, and a card that is long enough to be compressed.
func (n Office) Groupware(owner, text string) {
	for path, lines := range map[string]string{
		"calendars/" + owner + "/calendar/e.ics": "BEGIN:VCALENDAR VERSION:2.0 BEGIN:VEVENT " +
			"UID:e DTSTART:20300101T100000Z SUMMARY:" + text + " END:VEVENT END:VCALENDAR ",
		"addressbooks/" + owner + "/contacts/c.vcf": "BEGIN:VCARD VERSION:3.0 UID:c FN:" + text +
			" NOTE:" + strings.Repeat(text, 2000) + " END:VCARD ",
	} {
		n.Has(n.Basic(owner, "PUT", "", "/dav/"+path, strings.ReplaceAll(lines, " ", "\r\n")),
			"201 ")
	}
}

// Basic makes a request with a password, to this node under a name.
func (n Office) Basic(user, method, host, path, body string) string {
	r, err := http.NewRequest(method, n.URL(path), strings.NewReader(body))
	n.Must(err)
	r.Host = host
	r.SetBasicAuth(user, Password)
	return n.Visitor("").Read(http.DefaultTransport.RoundTrip(r))
}

// FirstUID returns the UID of the oldest message in a user's inbox. It is not 1 if the node has restarted before.
func (n Office) FirstUID(user string) string {
	n.T.Helper()
	_, rest, _ := strings.Cut(n.Has(n.IMAP(user, Password, "EXAMINE INBOX", "FETCH 1 UID"), "(UID "), "(UID ")
	uid, _, _ := strings.Cut(rest, ")")
	return uid
}
