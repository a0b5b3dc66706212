package mail

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

func (m machine) maildrop() string { return m.Data + "-maildrop" }

// waiting returns the files in the maildrop.
func (m machine) waiting() []string {
	files, err := filepath.Glob(m.maildrop() + "/*")
	m.Must(err)
	return files
}

// stopped returns a machine whose node has run, and is down.
func stopped(t *testing.T) machine {
	m := newMachine(harness.NewNode(t, "ann"))
	m.Wait("the maildrop", func() bool { _, err := os.Stat(m.maildrop()); return err == nil })
	m.Stop()
	return m
}

func (m machine) startAndEmpty() {
	m.Start()
	m.Wait("the empty maildrop", func() bool { return len(m.waiting()) == 0 })
}

func (m machine) count(user, text string) int {
	return strings.Count(strings.Join(m.InboxOf(user+"@"+harness.Domain), ""), text)
}

func TestSendmailWaitsForTheNode(t *testing.T) {
	t.Parallel()
	m := stopped(t)
	for range 2 {
		m.shell(`printf 'To: ann, kim\nSubject: RAID\n\ndegraded\n' | ./sendmail -t`, 0, "the message waits")
	}

	// The data's disk may be missing, as early in a boot.
	m.shell(`chmod go-w "$(dirname "$TRIVET_DATA")"; mv "$TRIVET_DATA" "$TRIVET_DATA.away"
		printf 'Subject: typo\n\nthe output\n' | ./sendmail kim; mv "$TRIVET_DATA.away" "$TRIVET_DATA"`, 0)

	saved := t.TempDir()
	m.shell("cp -a "+m.maildrop()+"/. "+saved, 0)
	m.startAndEmpty()
	m.Arrives("admin@"+harness.Domain, "Subject: Undelivered: RAID", "kim@")
	m.Arrives("admin@"+harness.Domain, "Subject: Undelivered: typo", "the output")

	// The files are back as after a crash between a delivery and the removal.
	m.Kill()
	m.shell("cp -a "+saved+"/* "+m.maildrop(), 0)
	m.startAndEmpty()
	if got := m.count("ann", "degraded"); got != 2 {
		t.Errorf("two equal messages arrived %d times", got)
	}
}

func TestSendmailWaitsForTheMajority(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3)
	m := newMachine(c.Nodes[0])
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()

	// The node may not know yet, and append the message without confirming it.
	m.shell(`echo nightly | ./sendmail -FCronDaemon -i -B8BITMIME -oem root`, 0, "the message waits")

	c.Nodes[1].Start()
	m.Wait("the empty maildrop", func() bool { return len(m.waiting()) == 0 })
	if got := m.count("admin", "nightly"); got != 1 {
		t.Errorf("the message arrived %d times", got)
	}
}

func TestMaildropKeepsUsersApart(t *testing.T) {
	t.Parallel()
	need.Root(t)
	need.Program(t, "setpriv")
	m := stopped(t)
	m.shell(`cp "$(readlink sendmail)" trivet; chmod -R a+rX .
		for dir in "$PWD" "$(dirname "$TRIVET_DATA")"; do while [ "$dir" != /tmp ] && [ "$dir" != / ]; do chmod a+x "$dir"; dir=$(dirname "$dir"); done; done`, 0)
	const asNobody = "setpriv --reuid nobody --regid nogroup --clear-groups "

	m.shell(`echo secret | ./sendmail ann`, 0)
	roots := m.waiting()[0]
	m.shell(asNobody+"cat "+roots, 1, "Permission denied")
	m.shell(asNobody+"rm -f "+roots, 1, "not permitted")

	// Links, a pipe and a renamed copy are no messages. They are removed once they are old.
	m.shell(`cd `+m.maildrop()+`; forge() { printf '{"id":"%s","to":["ann"],"size":8}\nforged\r\n' $1; }
		forge soft >"$HOME/soft"; ln -s "$HOME/soft" soft; forge hard >"$HOME/hard"; ln "$HOME/hard" hard
		forge other >renamed; mkfifo pipe; touch -h -d '2 days ago' soft hard renamed pipe`, 0)

	m.shell(`umask 077; echo plain | `+asNobody+`./trivet sendmail ann`, 0, "the message waits")
	m.shell(asNobody+`sh -c 'truncate -s 100M `+m.maildrop()+`/full; echo more | ./trivet sendmail ann'`, 75, "100 MiB of each user")
	m.shell(`echo still | ./sendmail ann; rm `+m.maildrop()+`/full`, 0)

	m.startAndEmpty()
	m.Arrives("ann@"+harness.Domain, "From: <nobody@", "plain")
	m.Arrives("ann@"+harness.Domain, "From: <root@", "secret")
	m.Arrives("ann@"+harness.Domain, "still")
	if got := m.count("ann", "forged") + m.count("ann", "\r\nmore"); got != 0 {
		t.Errorf("%d refused messages arrived", got)
	}
}

func TestSendmailTrustsNoStrangersMaildrop(t *testing.T) {
	t.Parallel()
	need.Root(t)
	m := stopped(t)
	m.shell(`chmod 1777 "$(dirname "$TRIVET_DATA")"; chown nobody `+m.maildrop()+`; chmod 3777 `+m.maildrop()+`; echo secret | ./sendmail ann`, 75, "not sent", "a folder of the node's user")
	if files := m.waiting(); len(files) > 0 {
		t.Errorf("the stranger has got %s", files)
	}
}
