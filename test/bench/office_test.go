package bench

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// The mail of one person in a busy hour.
const (
	receivedEach   = 20
	sentEach       = 5
	attachmentSize = 300_000 // of one of the received messages
)

// TestBenchOffice measures what a busy hour of 10, 100 and 1,000 people costs a node. The hour is replayed
// without its pauses.
func TestBenchOffice(t *testing.T) {
	need.Long(t, "make benchoffice")
	fmt.Println("| people | processor seconds | MiB while all are connected | peak MiB | MB of mail | MB of state and index | MB in all |")

	for _, people := range []int{10, 100, 1000} {
		t.Run(strconv.Itoa(people), func(t *testing.T) { measureBusyHour(t, people) })
	}
}

func measureBusyHour(t *testing.T, people int) {
	n := officeNode(t, people)
	before := n.CPU()

	arrived := make(chan *person, people)
	for i := range people {
		arrived <- connectPerson(t, n, i)
	}
	close(arrived)
	connected := n.ProcStatus("VmRSS")

	const atOnce = 10
	var working sync.WaitGroup
	for range atOnce {
		working.Go(func() {
			t.Run("worker", func(t *testing.T) {
				for p := range arrived {
					p.work(t)
				}
			})
		})
	}
	working.Wait()
	n.Wait("indexed", func() bool { return n.Metric("trivet_search_waiting_messages") == 0 })

	mail := people * ((receivedEach+sentEach)*messageSize + attachmentSize)
	stored := harness.DiskUse(filepath.Join(n.Data, "state")) + harness.DiskUse(filepath.Join(n.Data, "local"))
	fmt.Printf("| %d | %.1f | %d | %d | %d | %d | %d |\n", people, (n.CPU() - before).Seconds(),
		connected>>20, n.PeakMemory()>>20, mail/1e6, stored/1e6, harness.DiskUse(n.Data)/1e6)

	if got := messageCounts(n)[growthUser(people-1)+"@"+domain]; got != receivedEach+sentEach {
		t.Errorf("the last account has %d messages, want %d", got, receivedEach+sentEach)
	}
}

// officeNode returns a node that has just started, with an account for each person. All clients have one address.
func officeNode(t *testing.T, people int) *harness.Node {
	n := harness.StartCluster(t, 1, harness.ClusterOptions{
		Quiet: true, Users: true, More: []string{"imaps", "https"},
		Flags: []string{"--resolver", senderDNS(t), "--imap-connections-per-address", "0", "--connection-rate", "0"},
	}).Leader()

	rows := "address,password\n"
	for i := range people {
		rows += growthUser(i) + "@" + domain + "," + password + "\n"
	}
	n.Command(rows, "account", "import", "-")

	n.Stop()
	n.Start()
	return n
}

// person has a mail program, a phone in IDLE and the webmail open, all with TLS.
type person struct {
	node    *harness.Node
	number  int
	address string
	program *harness.RawIMAP
	webmail *harness.Caller
}

func connectPerson(t *testing.T, n *harness.Node, number int) *person {
	p := &person{node: n, number: number, address: growthUser(number) + "@" + domain}
	p.program = p.selectInbox(t)
	p.webmail = p.openWebmail(t)

	phone := p.selectInbox(t)
	fmt.Fprint(phone, "idle IDLE\r\n")
	if line, err := phone.In.ReadString('\n'); err != nil || line[0] != '+' {
		t.Fatalf("IDLE = %q, %v, want a continuation", line, err)
	}
	return p
}

func (p *person) selectInbox(t *testing.T) *harness.RawIMAP {
	conn, err := tls.Dial("tcp", p.node.At("imaps"), &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })

	session := harness.NewRawIMAP(t, conn)
	session.Must(fmt.Sprintf("LOGIN %q %q", p.address, password), "SELECT INBOX")
	return session
}

func (p *person) openWebmail(t *testing.T) *harness.Caller {
	webmail := p.node.Caller(t)
	webmail.URL = "https://" + p.node.At("https")
	webmail.Client.Transport = newBrowserTransport()
	webmail.Client.Timeout = 0 // the stream of events stays open
	t.Cleanup(webmail.Client.CloseIdleConnections)
	webmail.Enter(growthUser(p.number), password)

	events, err := webmail.Client.Get(webmail.URL + "/mail/events")
	if err != nil || events.StatusCode != http.StatusOK {
		t.Fatalf("/mail/events = %v, %v, want 200", events, err)
	}
	t.Cleanup(func() { events.Body.Close() })
	go io.Copy(io.Discard, events.Body)

	return webmail
}

// work receives, reads, searches and writes the mail of one hour. The person writes to their own address.
func (p *person) work(t *testing.T) {
	p.program.T = t
	p.webmail.T = t

	for i := range receivedEach {
		seed := uint64(p.number*receivedEach + i)
		raw, _ := benchMessage(seed, p.address)
		if i == 0 {
			raw = withAttachment(raw)
		}
		if err := p.node.Inbound(sender(seed), p.address, raw); err != nil {
			t.Fatalf("message %d to %s: %v", i, p.address, err)
		}

		p.program.Must("NOOP", fmt.Sprintf("FETCH %d (ENVELOPE BODY[])", i+1))
		p.webmail.Showing(http.StatusOK, fmt.Sprint("Sender ", seed), "/mail")
	}

	p.program.Must("SEARCH BODY workshop")

	client := submitter{addr: p.node.At("submissions"), user: p.address, to: p.address}
	for range sentEach {
		if err := client.send(); err != nil {
			t.Errorf("submission of %s: %v", p.address, err)
		}
		client.close()
	}
}

// withAttachment adds a file that does not compress to a result of benchMessage.
func withAttachment(raw []byte) []byte {
	content := bytes.Index(raw, []byte("Content-Type:"))
	message := fmt.Appendf(nil, "%sContent-Type: multipart/mixed; boundary=file\r\n\r\n--file\r\n%s\r\n--file\r\n"+
		"Content-Type: application/octet-stream; name=scan.dat\r\nContent-Transfer-Encoding: base64\r\n\r\n",
		raw[:content], raw[content:])

	const lineBytes, encodedLine = 57, 78
	file := make([]byte, attachmentSize/encodedLine*lineBytes)
	rand.Read(file[lineBytes:]) // zeros at the start are no program's signature
	for line := range slices.Chunk(file, lineBytes) {
		message = append(base64.StdEncoding.AppendEncode(message, line), "\r\n"...)
	}
	return append(message, "--file--\r\n"...)
}
