package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	gosmtp "github.com/emersion/go-smtp"

	"trivet/cmd/trivet/cli"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/node/integrity"
)

// process is one node of a cluster, as a process of its own.
type process struct {
	t      *testing.T
	dir    datadir.Dir
	cmd    *exec.Cmd
	stderr bytes.Buffer
}

const (
	clusterPassword = "correct horse battery staple"
	clusterListen   = "smtp=127.0.0.1:0,imap=127.0.0.1:0,http=127.0.0.1:0,cluster=127.0.0.1:0"
	// patientHeartbeat keeps the leader when a busy machine stalls it, and leaves time for several
	// elections while a delivery waits. Joining nodes inherit it.
	patientHeartbeat = "--heartbeat=500ms"
)

// trivet runs a command on the node's folder and returns what it printed.
func (p *process) trivet(args ...string) (string, error) {
	cmd := exec.Command("trivet", append(args, "--data", string(p.dir))...)
	cmd.Stdin = strings.NewReader(clusterPassword)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs

	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("trivet %s: %w: %s", strings.Join(args, " "), err, errs.String())
	}
	return out.String(), err
}

func (p *process) must(args ...string) string {
	p.t.Helper()
	out, err := p.trivet(args...)
	if err != nil {
		p.t.Fatal(err)
	}
	return out
}

func (p *process) start() {
	p.t.Helper()
	p.cmd = exec.Command("trivet", "serve", "--data", string(p.dir), "--log-level", "debug")
	p.cmd.Stderr = &p.stderr
	if err := p.cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
}

func (p *process) kill() {
	if p.cmd != nil {
		_ = p.cmd.Process.Kill()
		_ = p.cmd.Wait()
		p.cmd = nil
	}
}

// until waits until the node's status satisfies holds.
func (p *process) until(what string, holds func(cluster.Status) bool) (status cluster.Status) {
	p.t.Helper()
	reached := false
	defer func() {
		if !reached {
			p.kill() // stderr can be read only after the process has ended
			p.t.Log(p.stderr.String())
		}
	}()

	await.Success(p.t, what, func() (err error) {
		if status, err = statusOf(string(p.dir)); err == nil && !holds(status) {
			err = fmt.Errorf("the status is %+v", status)
		}
		return err
	})

	reached = true
	return status
}

func (p *process) listens(name string) string {
	p.t.Helper()
	return p.until("it says where it listens",
		func(cluster.Status) bool { return true }).Listen[name]
}

// deliver sends a message to bob and returns what the server says.
func (p *process) deliver(subject string) error {
	p.t.Helper()
	client, err := gosmtp.Dial(p.listens(config.ListenSMTP))
	if err != nil {
		return err
	}
	defer client.Close()

	return client.SendMail("you@example.net", []string{"bob@example.org"},
		strings.NewReader("Subject: "+subject+"\r\n\r\nHello\r\n"))
}

var existsAndValidity = regexp.MustCompile(`(?s)\* (\d+) EXISTS.*UIDVALIDITY (\d+)`)

// inbox returns how many messages bob has, and the UIDVALIDITY of his INBOX.
func (p *process) inbox() (messages, validity string) {
	p.t.Helper()
	messages, validity, answer := p.tryInbox()
	if messages == "" {
		p.t.Fatalf("no INBOX: %s", answer)
	}
	return messages, validity
}

// tryInbox is like inbox, but messages is empty if the node does not know bob yet.
func (p *process) tryInbox() (messages, validity, answer string) {
	p.t.Helper()
	answer = imapTalk(p.t, p.listens(config.ListenIMAP),
		fmt.Sprintf("a LOGIN bob@example.org %q\r\nb SELECT INBOX\r\nc LOGOUT\r\n",
			clusterPassword))
	match := existsAndValidity.FindStringSubmatch(answer)
	if match == nil {
		return "", "", answer
	}
	return match[1], match[2], answer
}

// untilInbox waits until bob has so many messages on this node.
func (p *process) untilInbox(want string) (validity string) {
	p.t.Helper()
	p.until("bob has "+want+" messages", func(cluster.Status) bool {
		var got string
		got, validity, _ = p.tryInbox()
		return got == want
	})
	return validity
}

func (p *process) token(args ...string) cluster.Token {
	p.t.Helper()
	var made cluster.Invitation
	if err := json.Unmarshal(
		[]byte(p.must(append([]string{"cluster", "invite", "--json"}, args...)...)),
		&made); err != nil {
		p.t.Fatal(err)
	}

	parsed, err := cluster.ParseToken(made.Token)
	if err != nil {
		p.t.Fatal(err)
	}
	return parsed
}

// startCluster makes a cluster of three with the account bob, and waits until all vote.
func startCluster(t *testing.T) []*process {
	t.Helper()
	nodes := make([]*process, 3)
	for i := range nodes {
		p := &process{t: t, dir: datadir.Dir(filepath.Join(t.TempDir(), "data"))}
		t.Cleanup(p.kill)

		nodes[i] = p
		name := fmt.Sprintf("n%d", i+1)
		if i == 0 {
			p.must("setup", "admin@example.org", "--password-stdin", "--node", name, "--listen",
				clusterListen, patientHeartbeat)
		} else {
			p.must("cluster", "join", nodes[0].token().String(), "--node", name, "--listen",
				clusterListen)
		}

		p.start()
		p.until("it is ready", func(s cluster.Status) bool {
			return s.Ready && countVoters(s) == i+1
		})
	}

	nodes[1].must("account", "add", "bob@example.org", "--password-stdin")
	return nodes
}

// leaderAndFollowers waits until exactly one of the nodes leads.
func leaderAndFollowers(t *testing.T, nodes []*process) (leader *process, followers []*process) {
	await.True(t, "one leader", func() bool {
		leader, followers = askRoles(nodes)
		return len(followers) == len(nodes)-1
	})
	return leader, followers
}

// askRoles asks one node after the other, so an election may leave it with no leader or two.
func askRoles(nodes []*process) (leader *process, followers []*process) {
	for _, p := range nodes {
		status := p.until("somebody leads", func(s cluster.Status) bool {
			return s.Ready && s.Leader != ""
		})
		if status.Node == status.Leader {
			leader = p
		} else {
			followers = append(followers, p)
		}
	}
	return leader, followers
}

// Acknowledged mail survives the death of a node, and reaches all three nodes.
func TestCluster(t *testing.T) {
	need.FullRun(t)
	nodes := startCluster(t)
	leader, followers := leaderAndFollowers(t, nodes)
	if err := followers[0].deliver("one"); err != nil {
		t.Fatalf("to a follower: %v", err)
	}
	if got, _ := followers[0].inbox(); got != "1" {
		t.Errorf("who took the mail has %s messages of 1, want 1", got)
	}
	validity := followers[1].untilInbox("1")

	leader.kill()
	if err := followers[0].deliver("two"); err != nil { // it waits for another leader
		t.Errorf("when the leader has died: %v", err)
	}
	if again := followers[1].untilInbox("2"); again != validity {
		t.Errorf("UIDVALIDITY %s and %s, want them equal", validity, again)
	}
	leader.start()
	leader.until("it is back", func(s cluster.Status) bool { return s.Ready })
	if again := leader.untilInbox("2"); again != validity {
		t.Errorf("UIDVALIDITY %s and %s, want them equal", validity, again)
	}

	var checked integrity.Verification
	if err := json.Unmarshal([]byte(followers[0].must("verify", "--compare", "--json")),
		&checked); err != nil || !checked.OK || len(checked.Nodes) != 3 {
		t.Errorf("verify: %+v, %v, want OK on three nodes", checked, err)
	}
	for _, n := range checked.Nodes {
		if n.Checksum == "" || n.Checksum != checked.Nodes[0].Checksum || n.Problem != "" {
			t.Errorf("the nodes differ: %+v", checked.Nodes)
		}
	}

	now, others := leaderAndFollowers(t, nodes)
	now.kill()
	others[0].kill()
	alone := others[1]
	var refused *gosmtp.SMTPError
	if err := alone.deliver("three"); !errors.As(err, &refused) || refused.Code != 451 {
		t.Errorf("without a majority: %v", err)
	}
	if got, _ := alone.inbox(); got != "2" {
		t.Errorf("without a majority bob has %s messages of 2, want 2", got)
	}
	if _, err := alone.trivet("domain", "add", "example.net"); err == nil ||
		!strings.Contains(err.Error(), fmt.Sprintf("exit status %d", cli.ExitNoQuorum)) {
		t.Errorf("a change without a majority: %v", err)
	}
	others[0].start()
	alone.until("service is back", func(s cluster.Status) bool { return s.Ready })
	if err := alone.deliver("four"); err != nil {
		t.Errorf("with a majority again: %v", err)
	}
	others[0].untilInbox("3")
}
