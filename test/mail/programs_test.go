package mail

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/internal/protocol/mailconn/conntest"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

const (
	programsFolder = "testdata/programs"
	serverName     = "mail." + domain
	clientPassword = "Correct-Horse-42"    // needs no quoting in a URL or a file of settings
	unpackedRoot   = "/var/spool/unpacked" // other users can read it
)

// clientPorts has each protocol's ports for STARTTLS and for implicit TLS.
var clientPorts = map[string][]string{
	"SMTP": {"587", "465"}, "IMAP": {"143", "993"}, "POP3": {"110", "995"}, "ManageSieve": {"4190"},
}

// mailClient is an entry of testdata/programs/table.txt, which describes the fields.
type mailClient struct {
	name, version, protocol string
	packages                []string
	script                  string
}

func readMailClients(t *testing.T) (all []mailClient) {
	text, err := os.ReadFile(programsFolder + "/table.txt")
	if err != nil {
		t.Fatal(err)
	}

	for line := range strings.Lines(string(text)) {
		switch fields := strings.Split(strings.TrimSpace(line), " | "); {
		case line == "\n" || line[0] == '#':
		case line[0] == '\t' && all != nil:
			all[len(all)-1].script += line[1:]
		case len(fields) == 4 && clientPorts[fields[2]] != nil:
			all = append(all, mailClient{name: fields[0], version: fields[1], protocol: fields[2], packages: strings.Fields(fields[3])})
		default:
			t.Fatalf("%q is neither a heading nor a line of a script", line)
		}
	}
	return all
}

// Every client of the table sends or reads with its default settings, also while another account has
// CRAM-MD5 for its own network.
func TestMailClients(t *testing.T) {
	t.Parallel()
	all := readMailClients(t)
	harness.Enclave(t, 0, func(*harness.Network) {
		w := newClientWorld(t)
		for _, c := range all {
			if got := c.installedVersion(t); got != c.version {
				t.Errorf("%s has version %s; the table and the manual say %s", c.name, got, c.version)
			}
			w.try(t, c)
		}

		t.Run("beside CRAM-MD5", func(t *testing.T) {
			w.Command(password, "account", "password", "admin@"+domain, "--cram-md5", "192.0.2.17", "--password-stdin")
			for _, c := range all {
				w.try(t, c)
			}
		})
	})
}

// Exim reads only the first AUTH line, and mutt only the last.
func TestEximAndMutt(t *testing.T) {
	t.Parallel()
	both := slices.DeleteFunc(readMailClients(t), func(c mailClient) bool { return c.name != "Exim" && c.name != "mutt" })
	if len(both) != 3 {
		t.Fatalf("the table has %d entries for Exim and mutt, want 3", len(both))
	}

	harness.Enclave(t, 0, func(*harness.Network) {
		w := newClientWorld(t)
		for _, c := range both {
			w.try(t, c)
		}
	})
}

func TestManualListsMailClients(t *testing.T) {
	t.Parallel()
	var rows []string
	var previous mailClient
	for _, c := range readMailClients(t) {
		if c.name == previous.name {
			rows[len(rows)-1] += ", " + c.protocol
		} else {
			rows = append(rows, fmt.Sprintf("| %s | %s | %s", c.name, c.version, c.protocol))
		}
		previous = c
	}

	manual, err := os.ReadFile("../../docs/reference/clients.md")
	if err != nil {
		t.Fatal(err)
	}
	want := "| client | version | protocols |\n|---|---|---|\n" + strings.Join(rows, " |\n") + " |\n\n"
	if !strings.Contains(string(manual), want) {
		t.Errorf("docs/reference/clients.md lacks this table:\n%s", want)
	}
}

// installedTool returns the path of something that .ci/install has put into bin/tools, of this tree or on the PATH.
func installedTool(t *testing.T, name string) string {
	t.Helper()
	for _, dir := range append([]string{"../../bin/tools"}, filepath.SplitList(os.Getenv("PATH"))...) {
		if path, err := filepath.Abs(filepath.Join(dir, name)); err == nil && harness.IsDir(path) {
			return path
		}
	}
	need.Missing(t, name, "run .ci/install clients")
	return ""
}

// upstreamVersion finds "2.2" in Debian's "1:2.2-4".
var upstreamVersion = regexp.MustCompile(`^(?:\d+:)?([\d.]+(?:~git\d+)?)`)

// installedVersion returns the version of the client's first package, and skips the test if a package is missing.
func (c mailClient) installedVersion(t *testing.T) (version string) {
	t.Helper()
	for _, p := range slices.Backward(c.packages) {
		switch source, name, _ := strings.Cut(p, ":"); source {
		case "conda":
			installedTool(t, strings.Replace(name, "=", "-", 1))
			_, version, _ = strings.Cut(name, "=")
		case "unpack":
			text, _ := os.ReadFile(installedTool(t, "unpacked/"+name) + "/version")
			version = string(text)
		default:
			out, _ := need.Command(t, "dpkg-query", "-Wf", "${db:Status-Status} ${Version}", p).Output()
			var installed bool
			if version, installed = strings.CutPrefix(string(out), "installed "); !installed {
				need.Package(t, c.name, p)
			}
		}
	}

	if found := upstreamVersion.FindStringSubmatch(version); found != nil {
		return found[1]
	}
	return version
}

// clientWorld is a node on the standard ports of an enclave. Its clients come from a public address and trust
// its certificate.
type clientWorld struct {
	*harness.Node
	cert, key string
	secret    string // stands in the body of Ann's only message, and in her script
}

// newClientWorld must run in an enclave, because it replaces folders of the system.
func newClientWorld(t *testing.T) *clientWorld {
	w := &clientWorld{secret: rand.Text()}
	files := harness.NewClient(t, "openssl")
	w.cert, w.key = files.Home+"/cert.pem", files.Home+"/key.pem"
	files.Run("sh", "-ec", `issue() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "$@"; }
		issue -subj /CN=Authority -addext keyUsage=keyCertSign -keyout ca-key.pem -out ca.pem
		issue -subj /CN=$1 -addext subjectAltName=DNS:$1 -addext basicConstraints=CA:FALSE -CA ca.pem -CAkey ca-key.pem -keyout key.pem -out cert.pem`,
		"sh", serverName)

	files.Run("sh", "-ec", `
		for dir in /var/spool /var/log; do mount -t tmpfs -o mode=755 none $dir; done
		cp -a /etc /var/spool/etc; cd /var/spool/etc; rm -r ssl/certs hosts
		install -D -m 644 "$1" ssl/certs/ca-certificates.crt; openssl rehash ssl/certs
		printf '127.0.0.1 localhost\n127.0.1.1 %s.example %s\n%s\n' $(uname -n) $(uname -n) "$2" >hosts
		mount --bind /var/spool/etc /etc`,
		"sh", files.Home+"/ca.pem", harness.EnclaveHost+" "+serverName)

	w.Node = &harness.Node{T: t, Data: t.TempDir(), Flags: []string{"--resolver", "off", "--tls-cert", w.cert, "--tls-key", w.key},
		Listen: map[string]string{"http": "127.0.0.1:80", "smtp": "0.0.0.0:25", "submission": "0.0.0.0:587", "submissions": "0.0.0.0:465",
			"imap": "0.0.0.0:143", "imaps": "0.0.0.0:993", "pop3": "0.0.0.0:110", "pop3s": "0.0.0.0:995", "sieve": "0.0.0.0:4190"}}
	w.Command(password, "setup", "admin@"+domain, "--password-stdin", "--hostname", serverName, "--listen", w.ListenFlag())
	w.Start()
	t.Cleanup(w.Stop)

	for _, account := range []string{"ann", "bob"} {
		w.Command(clientPassword, "account", "add", account+"@"+domain, "--password-stdin")
	}

	ann := w.inbox(t, "ann")
	ann.Append("INBOX", "From: bob@"+domain+"\nSubject: Hello\nDate: Wed, 4 Nov 2026 01:00:00 +0000\n\n"+w.secret+"\n")
	sieve := conntest.Dial(t, "127.0.0.1:4190")
	sieve.Until("OK …")
	sieve.Say(fmt.Sprintf(`AUTHENTICATE "PLAIN" %q`, conntest.Plain("ann@"+domain, clientPassword)), "OK…")
	sieve.Say(`PUTSCRIPT "main" "keep; /* `+w.secret+` */"`, "OK…")
	return w
}

func (w *clientWorld) inbox(t *testing.T, account string) *harness.RawIMAP {
	r := harness.DialRaw(t, "127.0.0.1:143")
	r.Must("LOGIN "+account+"@"+domain+" "+clientPassword, "SELECT INBOX")
	return r
}

// try runs a client on each of its ports. An exit status proves little, so it looks for the message.
func (w *clientWorld) try(t *testing.T, c mailClient) {
	for i, port := range clientPorts[c.protocol] {
		t.Run(fmt.Sprint(c.name, " on ", port), func(t *testing.T) {
			c.installedVersion(t)
			home, subject := t.TempDir(), rand.Text()
			out, err := c.run(t, home, subject, "PORT="+port, "S="+strings.Repeat("s", i))
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}

			if c.protocol != "SMTP" {
				if !strings.Contains(out, w.secret) && harness.Run(t, "grep", "-rq", w.secret, home) != nil {
					t.Errorf("it has neither printed nor stored %s:\n%s", w.secret, out)
				}
				return
			}

			bob := w.inbox(t, "bob")
			defer bob.Close()
			found := bob.Command("SEARCH RETURN (COUNT) SUBJECT %s HEADER Received SMTPSA", subject)
			if !strings.Contains(string(found), "COUNT 1\r") {
				t.Errorf("got %q, want one message that came with TLS and a login:\n%s", found, out)
			}
		})
	}
}

// run runs the client's script as Ann, and returns what it printed.
func (c mailClient) run(t *testing.T, home, subject string, env ...string) (string, error) {
	const login, to = "ann@" + domain, "bob@" + domain
	here, err := filepath.Abs(programsFolder)
	if err != nil {
		return "", err
	}
	env = append(env, "PATH="+os.Getenv("PATH")+":/usr/sbin", "HOME="+home, "USER=root", "TERM=vt100", "LC_ALL=C.UTF-8",
		"HOST="+serverName, "LOGIN="+login, "URL_LOGIN="+url.QueryEscape(login), "PASSWORD="+clientPassword,
		"TO="+to, "SUBJECT="+subject, "HERE="+here, "ROOT="+unpackedRoot)

	script := `tls() { if [ "$S" ]; then echo "$2"; else echo "$1"; fi; }
		printf 'From: %s\nTo: %s\nSubject: %s\n\ntext\n' $LOGIN $TO $SUBJECT >message
	`
	for _, p := range c.packages {
		switch source, name, _ := strings.Cut(p, ":"); source {
		case "conda":
			env = append(env, "CONDA="+installedTool(t, strings.Replace(name, "=", "-", 1)))
		case "unpack":
			script += fmt.Sprintf("cp -aT '%s' $ROOT\n", installedTool(t, "unpacked/"+name))
		}
	}

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := need.CommandContext(ctx, t, "sh", "-ec", script+c.script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = home, env, time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}
