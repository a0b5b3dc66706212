package cluster

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/test/internal/harness"
)

const (
	yearsDisk   = "4g"
	deadTarget  = "gone@far.example"
	renewedName = "autoconfig." + domain
)

// deployment is an encrypted cluster with a backup disk, a smarthost, a certificate authority, an
// outbox and a webhook.
type deployment struct {
	t        *testing.T
	random   *rand.Rand
	machines []*machine
	serial   int

	zone      *harness.Zone
	records   []string
	authority *harness.Authority

	relay          string // the smarthost's address
	relayPassword  atomic.Pointer[string]
	relayed, posts transcript // posts has the events of the hook, and the alerts

	mountPoint, disk    string
	identity, recipient string // of the backups
	applied             uint64 // the change that a restore must reach

	// byHand has the repairs that no command makes, by a pattern for the advice that asks for them.
	// Each reports whether it makes the advice's commands needless.
	byHand map[string]func() bool

	// crashes has the topics of the crashes that were inflicted. They last for a day, and need no repair.
	crashes []string
}

// machine is a place for a node. A replacement keeps its ports, and gets another name and disk.
type machine struct {
	harness.Office
	id, clock string
	lostKey   string // the last key file that was lost
	client    *control.Client
}

// transcript collects what a server of the test receives.
type transcript struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *transcript) add(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text.WriteString(text)
}

func (l *transcript) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), text)
}

func (l *transcript) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	l.add(string(body))
}

func newDeployment(t *testing.T, size int, random *rand.Rand) *deployment {
	s := &deployment{t: t, random: random, zone: harness.NewZone(t), byHand: map[string]func() bool{},
		records:    []string{renewedName + ". A 127.0.0.1", `elsewhere.example. TXT "v=spf1 +all"`, "elsewhere.example. A 127.0.0.1"},
		mountPoint: filepath.Join(t.TempDir(), "backups"), disk: t.TempDir(), identity: filepath.Join(t.TempDir(), "identity")}

	// Without the smarthost, mail would go to these servers, which are behind a closed port.
	closedPort := freeport.Addr(t)
	harness.Silence(t, closedPort)
	s.records = append(s.records, oldName+". A 127.0.0.1", "closed.example. A 127.0.0.1",
		"far.example. MX 10 closed.example.", "gmail.com. MX 10 closed.example.")

	receiver := httptest.NewTLSServer(&s.posts)
	t.Cleanup(receiver.Close)
	s.startRelay(receiver.TLS.Certificates)

	for range size {
		n := &harness.Node{T: t, Listen: harness.UsualListeners(t)}
		if size > 1 {
			n.Listen["cluster"] = freeport.Addr(t)
		}
		s.machines = append(s.machines, &machine{Office: harness.Office{Node: n}, clock: filepath.Join(t.TempDir(), "clock")})
	}

	s.authority = harness.NewAuthority(t, s.zone, s.machines[0].At("http"), freeport.Addr(t))
	roots := harness.SiteFiles{"receiver.pem": pemOf("CERTIFICATE", receiver.Certificate().Raw)}.Folder(t)
	for _, m := range s.machines {
		m.Env = []string{"SSL_CERT_FILE=" + s.authority.Issued, "SSL_CERT_DIR=" + roots, "TRIVET_CLOCK_FILE=" + m.clock}
		m.Flags = append([]string{"--resolver", s.zone.Address, "--disk-reserve", "64MiB",
			"--deliver-to-private", "on", "--delivery-port", harness.Port(closedPort)}, harness.AllowLoopback...)
	}

	s.install(s.machines[0], "setup admin@"+domain+" --password-stdin")
	s.configure(receiver.URL)
	for _, m := range s.machines[1:] {
		s.join(m)
	}
	return s
}

func (s *deployment) configure(receiver string) {
	const ann = "ann@" + domain
	n := s.first()
	s.mount(s.disk)
	s.recipient = n.Value(n.Run("backup key "+s.identity), "recipient")
	s.authority.Agree(n.Node, "http-01")

	for _, line := range []string{
		"backup schedule DEST",
		"route set",
		"account add " + ann + " --password-stdin",
		"alias add away@" + domain + " x@far.example",
		"database add --dialect auto shop",
		"database outbox shop --send-from " + ann,
		"webhook add " + ann + " crm " + receiver + " --event mail.received",
	} {
		n.Run(s.blanks().Replace(line))
	}

	n.Command(receiver, "alert", "set", "--webhook", "-", "--administrators", "--every", "400ms",
		"--mute", "blocklist", "--mute", "elections", "--mute", "network")
}

// startRelay starts a smarthost that wants relayPassword.
func (s *deployment) startRelay(certificates []tls.Certificate) {
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: certificates})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { l.Close() })

	s.relay = l.Addr().String()
	s.relayPassword.Store(new(password))
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}

			sink := &harness.Sink{Behave: s.relayLogin(), Took: func(m harness.SinkMessage) { s.relayed.add(m.Data) }}
			go sink.Serve(conn)
		}
	}()
}

// relayLogin returns the smarthost's answers for one session, which ends when the password changes.
func (s *deployment) relayLogin() func(line string) string {
	wanted := s.relayPassword.Load()
	return func(line string) string {
		switch {
		case s.relayPassword.Load() != wanted:
			return "drop"
		case strings.HasPrefix(line, "EHLO"):
			return "250-relay\r\n250 AUTH PLAIN"
		case line == "AUTH PLAIN "+base64.StdEncoding.EncodeToString([]byte("\x00me\x00"+*wanted)):
			return "235 2.7.0 Ok"
		case strings.HasPrefix(line, "AUTH"):
			return "535 5.7.8 wrong password"
		case strings.HasPrefix(line, "RCPT") && strings.Contains(line, deadTarget):
			return "550 5.1.1 no such user"
		}
		return ""
	}
}

func (s *deployment) newToken() string {
	s.serial++
	return fmt.Sprintf("t%dx", s.serial)
}

func (s *deployment) newDataDirectory() string {
	return filepath.Join(harness.SmallDisk(s.t, yearsDisk), "data")
}

// install gives a machine a new node by a command, and starts that.
func (s *deployment) install(m *machine, command string) {
	m.id = s.newToken()
	m.Data = s.newDataDirectory()
	host := m.id + "." + domain
	s.records = append(s.records, host+". A 127.0.0.1")
	s.zone.Set(s.t, s.records...)

	m.Run(fmt.Sprintf("%s --node %s --hostname %s --listen %s --encryption-key-file %s",
		command, m.id, host, m.ListenFlag(), harness.NewKeyFile(s.t)))
	s.start(m)
}

func (s *deployment) join(m *machine) {
	s.install(m, "cluster join "+m.Value(s.first().Run("cluster invite"), "token"))
}

func (s *deployment) start(machines ...*machine) {
	for _, m := range machines {
		m.client = control.NewClient(datadir.Dir(m.Data))
		m.Launch()
		s.t.Cleanup(m.Stop)
	}

	for _, m := range machines {
		m.Wait("ready", m.Ready)
	}
}

// first returns the first machine that runs.
func (s *deployment) first() *machine {
	return s.machines[max(0, slices.IndexFunc(s.machines, func(m *machine) bool { return !m.Gone() }))]
}

func (s *deployment) anyMachine() *machine { return s.machines[s.random.IntN(len(s.machines))] }

// ask calls an operation without the cost of a process.
func (m *machine) ask(operation string, in, out any) error {
	return m.client.Ask(m.T.Context(), operation, in, out)
}

// keyFile returns the file that the next start would read.
func (m *machine) keyFile() string {
	settings := config.Default()
	m.Must(settings.ReadFile(datadir.Dir(m.Data).SettingsFile()))
	return settings.EncryptionKeyFile
}

// problem is a finding or an alert.
type problem struct{ ID, Topic, Node, Status, Found, Advice string }

// firing returns the alerts, without those of the inflicted crashes.
func (s *deployment) firing() []problem {
	var status struct{ Firing []problem }
	s.first().Must(s.first().ask("alert.show", control.Nothing{}, &status))
	return slices.DeleteFunc(status.Firing, s.isInflictedCrash)
}

func (s *deployment) isInflictedCrash(p problem) bool { return slices.Contains(s.crashes, p.Topic) }

// problems returns those of doctor, without the inflicted crashes, and the two that come from living years in
// minutes on a busy machine.
func (s *deployment) problems() (all []problem) {
	s.first().Must(s.first().ask("doctor", map[string]bool{"offline": true}, &all))
	return slices.DeleteFunc(all, func(p problem) bool {
		return p.Status == "ok" || p.Topic == "elections" || strings.HasPrefix(p.Topic, "network/") || s.isInflictedCrash(p)
	})
}

// boughtCertificate returns the two files of a certificate for a name that nothing else has.
func (s *deployment) boughtCertificate(left time.Duration) string {
	files, _ := boughtCertificate(s.first().Office, "shop.example", left)
	return files
}

func pemOf(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}
