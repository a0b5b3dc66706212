package mail

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/emersion/go-imap/v2"

	"trivet/test/internal/harness"
)

// taste makes a message of a sort: both share most of their words.
func taste(n int, unwanted bool, to string) harness.Mail {
	random := rand.New(rand.NewPCG(uint64(n), 7))
	words := strings.Fields("meeting report agenda tuesday budget review minutes draft attached regards project schedule")
	if unwanted {
		words = strings.Fields("winner pills cheap replica casino lottery bargain guaranteed cash prize click urgent")
	}
	common := strings.Fields("the a of and to in it is that for you with on this are we have be will not")
	token := fmt.Sprintf("taste-%d-%v", n, unwanted)
	var b strings.Builder
	fmt.Fprintf(&b, "From: person%d@host%d.example\r\nTo: <%s>\r\nSubject: %s\r\nMessage-ID: <%s@elsewhere.example>\r\n\r\n", n, n%7, to, token, token)
	for i := range 80 {
		list := common
		if random.IntN(3) == 0 {
			list = words
		}
		b.WriteString(list[random.IntN(len(list))])
		b.WriteString([]string{" ", "\r\n"}[i%10/9])
	}
	b.WriteString("\r\n")
	return harness.Mail{Token: token, To: to, Raw: []byte(b.String())}
}

// learnedBy is what `trivet spam stats` says of an account; empty: of the server.
type learnedBy struct {
	Address string `json:"address"`
	Ham     int    `json:"ham"`
	Spam    int    `json:"spam"`
	Waiting int    `json:"waiting"`
}

func learned(n *harness.Node, address string) (found learnedBy) {
	n.T.Helper()
	var all []learnedBy
	args := []string{"spam", "stats"}
	if address != "" {
		args = append(args, address)
	}
	if err := json.Unmarshal(n.Command("", args...), &all); err != nil {
		n.T.Fatal(err)
	}
	for _, l := range all {
		if l.Address == address {
			return l
		}
	}
	return found
}

// sortMail moves an account's unwanted mail to Junk and marks the rest as wanted, as mail programs do.
func sortMail(n *harness.Node, account string) {
	n.T.Helper()
	c := n.DialIMAP(account)
	defer c.Close()
	if _, err := c.Select("INBOX", nil).Wait(); err != nil {
		n.T.Fatal(err)
	}
	find := func(unwanted bool) imap.UIDSet {
		found, err := c.UIDSearch(&imap.SearchCriteria{Header: []imap.SearchCriteriaHeaderField{{Key: "Subject", Value: fmt.Sprint("-", unwanted)}}}, nil).Wait()
		if err != nil {
			n.T.Fatal(err)
		}
		return imap.UIDSetNum(found.AllUIDs()...)
	}
	if err := c.Store(find(false), &imap.StoreFlags{Op: imap.StoreFlagsAdd, Flags: []imap.Flag{imap.FlagNotJunk}, Silent: true}, nil).Close(); err != nil {
		n.T.Fatal(err)
	}
	if _, err := c.Move(find(true), "Junk").Wait(); err != nil {
		n.T.Fatal(err)
	}
}

// TestFilterLearns has a user sort mail by IMAP; from then on all nodes put aside what she does not want, and what
// another user gets is as before. The models are the same on all nodes, bit for bit.
func TestFilterLearns(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann", "bob")
	ann, bob := "ann@"+domain, "bob@"+domain
	const each = 60
	var mails []harness.Mail
	for i := range each {
		mails = append(mails, taste(i, true, ann), taste(i, false, ann))
	}
	harness.SendAll(t, c.Nodes[0].At("smtp"), 4, mails)
	c.Settle()
	sortMail(c.Nodes[1], "ann")
	c.Nodes[0].Wait("the lessons to be learned", func() bool {
		l := learned(c.Nodes[2], ann)
		return l.Ham == each && l.Spam == each && l.Waiting == 0
	})
	if l := learned(c.Nodes[0], bob); l.Ham != 0 || l.Spam != 0 {
		t.Errorf("bob taught nothing: %+v", l)
	}
	for i, n := range c.Nodes {
		harness.SendAll(t, n.At("smtp"), 1, []harness.Mail{taste(1000+i, true, ann), taste(1000+i, false, ann), taste(2000+i, true, bob)})
	}
	c.Settle()
	for i, n := range c.Nodes {
		if junk := stored(n, "Junk"); len(junk) != each+len(c.Nodes) || !strings.Contains(junk[len(junk)-1], "\r\nX-Spam-Status: Yes, ") || !strings.Contains(junk[len(junk)-1], "classifier=") {
			t.Errorf("node %d: ann has %d messages in Junk", i, len(junk))
		}
		if in := stored(n, "INBOX"); len(in) != each+len(c.Nodes) || !strings.Contains(in[len(in)-1], "\r\nX-Spam-Status: No, ") {
			t.Errorf("node %d: ann has %d messages in INBOX", i, len(in))
		}
		if in := n.InboxOf(bob); len(in) != len(c.Nodes) {
			t.Errorf("node %d: bob has %d messages in INBOX; %s", i, len(in), n.Command("", "trace", bob))
		}
	}
	c.Agree()
	c.Nodes[0].Command("", "spam", "forget", ann)
	if l := learned(c.Nodes[0], ann); l.Ham+l.Spam != 0 {
		t.Errorf("forgotten: %+v", l)
	}
	c.Agree()
}

// TestSpamMovesHelpOtherAccounts has Ann sort her mail. For Bob, who taught nothing, that tips what
// is suspect anyway, decides nothing by itself, and shows nothing of her.
func TestSpamMovesHelpOtherAccounts(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann", "bob")
	ann, bob := "ann@"+domain, "bob@"+domain
	expect := func(action string, unwanted bool, more string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "message")
		raw := append(taste(999, unwanted, bob).Raw, more...)
		if err := os.WriteFile(file, raw, 0o600); err != nil {
			t.Fatal(err)
		}
		out := n.Command("", "spam", "check", file, "--account", bob)
		var verdict struct{ Action string }
		if err := json.Unmarshal(out, &verdict); err != nil || verdict.Action != action ||
			strings.Contains(string(out), ann) {
			t.Errorf("want %s, and no word of Ann: %s, %v", action, out, err)
		}
	}
	const shortened = "https://bit.ly/x\r\n"
	expect("accept", true, shortened)

	const each = 30
	var mails []harness.Mail
	for i := range each {
		mails = append(mails, taste(i, true, ann), taste(i, false, ann))
	}
	harness.SendAll(t, n.At("smtp"), 1, mails)
	sortMail(n, "ann")
	n.Wait("the lessons to be learned", func() bool {
		l := learned(n, ann)
		return l.Ham == each && l.Spam == each
	})
	expect("junk", true, shortened)
	expect("accept", true, "")
	expect("accept", false, shortened)
}

// TestTeachingByFiles has the command teach while mail comes in, asks what becomes of a message, and starts the node again.
func TestTeachingByFiles(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann")
	ann := "ann@" + domain
	dir := t.TempDir()
	for _, label := range []string{"ham", "spam"} {
		if err := os.Mkdir(filepath.Join(dir, label), 0o700); err != nil {
			t.Fatal(err)
		}
		for i := range 80 {
			if err := os.WriteFile(filepath.Join(dir, label, fmt.Sprint(i)), taste(i, label == "spam", ann).Raw, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	ask := func() (v struct {
		Action      string  `json:"action"`
		Probability float64 `json:"probability"`
		Reasons     []struct {
			Name string `json:"name"`
		} `json:"reasons"`
	}) {
		t.Helper()
		file := filepath.Join(dir, "question")
		if err := os.WriteFile(file, taste(999, true, ann).Raw, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(n.Command("", "spam", "check", file, "--account", ann), &v); err != nil {
			t.Fatal(err)
		}
		return v
	}
	if v := ask(); v.Action != "accept" {
		t.Errorf("before anything was learned: %+v", v)
	}
	checkCut(t, n)
	var mails []harness.Mail
	for i := range 200 {
		mails = append(mails, harness.NewMail(uint64(i), 3000, ann))
	}
	taught := make(chan error, 1)
	go func() {
		for _, label := range []string{"ham", "spam"} {
			if _, err := n.Try("", "spam", "learn", label, filepath.Join(dir, label), "--account", ann, "--wait"); err != nil {
				taught <- err
				return
			}
		}
		_, err := n.Try("", "spam", "learn", "both", dir, "--wait") // a prior for all
		taught <- err
	}()
	harness.SendAll(t, n.At("smtp"), 4, mails)
	if err := <-taught; err != nil {
		t.Fatal(err)
	}
	if l := learned(n, ann); l.Ham != 80 || l.Spam != 80 || l.Waiting != 0 {
		t.Errorf("%+v", l)
	}
	if l := learned(n, ""); l.Ham != 160 || l.Spam != 160 {
		t.Errorf("the server's model: %+v", l)
	}
	v := ask()
	if v.Action != "junk" || v.Probability < 0.9 || len(v.Reasons) == 0 {
		t.Errorf("%+v", v)
	}
	n.CheckInbox("ann", mails)
	n.Stop()
	n.Start()
	if after := ask(); after.Probability != v.Probability {
		t.Errorf("after a restart the probability is %v, it was %v", after.Probability, v.Probability)
	}
	n.Command("", "spam", "policy", ann, "--junk", "1")
	if v := ask(); v.Action != "accept" {
		t.Errorf("with a policy that puts nothing aside: %+v", v)
	}
	result := n.Command("", "spam", "evaluate", dir, "--seeds", "1")
	if !strings.Contains(string(result), `"ham":80`) || !strings.Contains(string(result), `"verdict":{"untrained":{"ham":80,`) {
		t.Errorf("evaluate says %s", result)
	}
	n.Verify()
}

// checkCut asks for a verdict on messages whose last octets are the end of a dangerous name: what lies behind 512 KiB
// does not count.
func checkCut(t *testing.T, n *harness.Node) {
	t.Helper()
	const most = 512 << 10
	head, tail := "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\n", "\r\n--b\r\nContent-Disposition: attachment; filename=a.js"
	for over := range 2 {
		file := filepath.Join(t.TempDir(), "large")
		body := strings.Repeat(strings.Repeat("x", 62)+"\r\n", most/64)[:most-len(head)-len(tail)+over]
		if err := os.WriteFile(file, []byte(head+body+tail), 0o600); err != nil {
			t.Fatal(err)
		}
		if v := n.Command("", "spam", "check", file); strings.Contains(string(v), "attachment.script") != (over == 0) {
			t.Errorf("a message of %d octets: %s", most+over, v)
		}
	}
}
