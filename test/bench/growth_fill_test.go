package bench

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// filledNode starts a node on data, and imports mail until each of its accounts has an equal share
// of the messages. It continues with what an earlier run has left in data.
func filledNode(t *testing.T, data string, accounts, messages int) *harness.Node {
	n := &harness.Node{T: t, Data: data, Listen: harness.UsualListeners(t), Quiet: true}
	n.Listen["cluster"] = "127.0.0.1:0"
	n.Flags = []string{"--listen", n.ListenFlag()}
	if _, err := os.Stat(filepath.Join(data, "node.toml")); err != nil {
		n.Command(password, "setup", "admin@"+domain, "--password-stdin", "--listen", n.ListenFlag())
	}
	n.Start()
	t.Cleanup(n.Stop)
	stored := messageCounts(n)
	rows := ""
	for i := range accounts {
		if _, ok := stored[growthUser(i)+"@"+domain]; !ok {
			rows += growthUser(i) + "@" + domain + "," + password + "\n"
		}
	}
	if rows != "" {
		n.Command("address,password\n"+rows, "account", "import", "-")
	}
	// Accounts take turns, so that their messages are spread over the files as in real use. Each
	// turn fills a folder, so the inboxes are equal at all sizes from a million.
	const turn = 1000
	share, file := messages/accounts, filepath.Join(t.TempDir(), "INBOX")
	for from := 0; from < share; from += turn {
		for i := range accounts {
			address := growthUser(i) + "@" + domain
			if first, end := max(from, stored[address]), min(from+turn, share); first < end {
				if err := os.WriteFile(file, growthMbox(i, first, end), 0o600); err != nil {
					t.Fatal(err)
				}
				lengthy(n, "import", "mbox", file, "--account", address)
			}
		}
		file = filepath.Join(filepath.Dir(file), fmt.Sprint("Older", from+turn))
	}
	return n
}

func growthUser(i int) string { return fmt.Sprintf("u%04d", i) }

// messageCounts returns the number of messages of each account, by address.
func messageCounts(n *harness.Node) map[string]int {
	var accounts []struct {
		Address  string
		Messages int `json:"used_messages"`
	}
	if err := json.Unmarshal(n.Command("", "account", "list"), &accounts); err != nil {
		n.T.Fatal(err)
	}
	counts := map[string]int{}
	for _, a := range accounts {
		counts[a.Address] = a.Messages
	}
	return counts
}

// lengthy runs a command without a time limit, and returns its output and processor time.
func lengthy(n *harness.Node, args ...string) ([]byte, time.Duration) {
	n.T.Helper()
	cmd := n.Exec(n.T.Context(), append(args, "--data", n.Data, "--json")...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		n.T.Fatalf("trivet %v: %v: %.2000s%.2000s", args, err, out, errs.Bytes())
	}
	return out, cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

var growthWords = strings.Fields(`about agenda answer budget call client contract date delivery
	draft estimate figures friday invoice meeting monday notes offer order payment plan please price
	project question report review schedule shipment team thanks travel update week`)

// growthMbox returns short messages of an account, from number first up to end. Every third is a
// reply, and message 7 has the word "xylophone".
func growthMbox(account, first, end int) (mbox []byte) {
	random := rand.New(rand.NewPCG(uint64(account), uint64(first)))
	words := func(count int) (text []byte) {
		for range count {
			text = append(append(text, ' '), growthWords[random.IntN(len(growthWords))]...)
		}
		return text[1:]
	}
	for i := first; i < end; i++ {
		date := time.Date(2020, 1, 1, 4*i, 0, account, 0, time.UTC)
		mbox = fmt.Appendf(mbox, "From x@y %s\nDate: %s\nFrom: s%d@elsewhere.example\nTo: %s@%s\n"+
			"Subject: %s\nMessage-ID: <%d.%d@elsewhere.example>\n", date.Format(time.ANSIC),
			date.Format(time.RFC1123Z), random.IntN(300), growthUser(account), domain, words(3),
			account, i)
		if i%3 == 2 {
			mbox = fmt.Appendf(mbox, "In-Reply-To: <%d.%d@elsewhere.example>\n", account, i-1)
		}
		mbox = fmt.Appendf(mbox, "\n%s\n", words(12))
		if i == 7 {
			mbox = append(mbox, "xylophone\n"...)
		}
		mbox = append(mbox, '\n')
	}
	return mbox
}
