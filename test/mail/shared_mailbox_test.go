package mail

import (
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

func TestSharedMailboxLosesItsPassword(t *testing.T) {
	t.Parallel()
	const info, sales = "info@" + domain, "sales@" + domain
	n := harness.NewNode(t, "info")

	for _, step := range []struct {
		command, want string
		opens         bool
	}{
		{"set " + info + " --remove-password --dry-run", "password=none", true},
		{"show " + info, "Password: yes", true},
		{"set " + info + " --remove-password", "password=none", false},
		{"set " + info + " --remove-password", "1 unchanged", false},
		{"show " + info, "Password: no", false},
		{"set " + sales + " --remove-password", "create", false},
		{"show " + sales, "Password: no", false},
	} {
		got := string(n.Plain(strings.Fields("account " + step.command)...))
		if opens := n.IMAPOpens(info, password); !strings.Contains(got, step.want) || opens != step.opens {
			t.Errorf("%s: got %q and a login: %t, want %q and %t", step.command, got, opens, step.want, step.opens)
		}
	}

	_, err := n.Try(password, "account", "set", info, "--remove-password", "--password-stdin")
	wantReply(t, err, "give either")
}

func TestSharedDraftsAreNotTheReadersDrafts(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann", "bob")
	ann, bob := n.RawIMAP("ann"), n.RawIMAP("bob")
	defer ann.Close()
	defer bob.Close()

	ann.Must("SETACL Drafts bob@" + domain + " lr")
	got := string(bob.Command(`LIST "" *`))
	if strings.Count(got, `\Drafts`) != 1 || !strings.Contains(got, "ann@"+domain+"/Drafts") {
		t.Errorf(`got %s, want Ann's folder, and \Drafts only for Bob's`, got)
	}
}

func TestSharedMailboxPassesOnWithoutItsWithheldFolders(t *testing.T) {
	t.Parallel()
	const info, eve, fay = "info@" + domain, "eve@" + domain, "fay@" + domain
	n := harness.NewNode(t, "info", "eve", "fay")
	n.Command("", "account", "access", "add", info, eve, "send")
	owner := n.RawIMAP("info")
	owner.Must("CREATE HR")
	owner.Must("DELETEACL HR " + eve)
	owner.Close()
	n.Command("", "account", "set", info, "--remove-password")
	n.Command("", "account", "offboard", eve, fay)

	if got := string(n.Command("", "account", "access", "list", info)); !strings.Contains(got, `"delegate","name":"`+fay) {
		t.Errorf("got %s, want Fay as a delegate", got)
	}
	if got := string(n.Plain("account", "access", "add", info, fay, "send")); !strings.Contains(got, `kept closed: the folder "HR"`) {
		t.Errorf("got %s, want HR to stay closed", got)
	}
}

func TestSuccessorGetsTheLeaversFoldersBesideHerOwn(t *testing.T) {
	t.Parallel()
	const eve, fay, sales = "eve@" + domain, "fay@" + domain, "sales@" + domain
	n := harness.NewNode(t, "whole", "part", "unread", "away", "eve", "fay")
	n.Command("", "account", "access", "add", "whole@"+domain, eve, "read")
	n.Command("", "alias", "add", sales, eve, "unread@"+domain)

	for name, commands := range map[string][]string{
		"whole":  {"CREATE HR", "DELETEACL HR " + eve, "SETACL HR " + fay + " lrw"},
		"part":   {"SETACL INBOX " + eve + " lrw"},
		"unread": nil,
		"away":   {"SETACL Sent " + eve + " lr"},
	} {
		owner := n.RawIMAP(name)
		owner.Must(commands...)
		owner.Close()
		n.Command("", "account", "set", name+"@"+domain, "--remove-password")
	}
	n.Command("", "account", "disable", "away@"+domain)
	n.Command("", "account", "offboard", eve, fay)

	if got := string(n.Command("", "account", "access", "list", "away@"+domain)); strings.Contains(got, fay) {
		t.Errorf("got %s, want no folder of a disabled colleague for Fay", got)
	}
	for _, name := range []string{"whole@", "part@"} {
		if got := string(n.Command("", "account", "access", "list", name+domain)); !strings.Contains(got, fay+": lrw") {
			t.Errorf("got %s, want a folder of %s for Fay", got, name)
		}
	}
	if got := string(n.Command("", "preview", sales)); !strings.Contains(got, fay) {
		t.Errorf("got %s, want Fay among the readers", got)
	}
}
