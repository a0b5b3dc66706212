package compat

import (
	"os"
	"path/filepath"

	"trivet/test/internal/harness"
)

// mirrorOf repeats a mirror of the account source into the account mirror, on the same node.
func mirrorOf(o harness.Office, wanted ...string) {
	o.Run("import imap imap://"+o.At("imap")+" --mirror --password-stdin --user source@"+domain+" --account mirror@"+domain, wanted...)
}

// storeSwitch leaves a password hash, one that was converted, a mirror that has followed a deletion, and an erased database.
func storeSwitch(n *harness.Node) {
	const hash = "{MD5-CRYPT}$1$trivet19$ysrJ9EEpRM5G8SMKxQkeF/" // of the usual password
	o := harness.Office{Node: n}
	n.Command("address,password_hash\nsource@"+domain+","+hash+"\nmirror@"+domain+","+hash, "account", "import", "-", "--hashes")

	source := n.RawIMAP("source")
	for _, subject := range []string{"first", "second"} {
		source.Append("INBOX", "Subject: "+subject+"\r\n\r\n")
	}
	mirrorOf(o)
	source.Must("SELECT INBOX", `UID STORE 1 +FLAGS (\Deleted)`, "EXPUNGE")
	mirrorOf(o)

	for _, verb := range []string{"add erased", "remove erased --yes", "erase erased --yes"} {
		o.Run("database " + verb)
	}
}

func followingPass(o harness.Office) string {
	return "import imap imap://" + o.At("imap") + " --mirror --follow --password-stdin --user source@" + domain + " --account tried@" + domain
}

// storeFollow leaves a mirror that is in use, and has followed a renumbered message.
func storeFollow(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("account set tried@" + domain + " --remove-password")
	source := n.RawIMAP("source")
	pass := followingPass(o)

	o.Run(pass)
	n.MustReceive("x@elsewhere.example", "tried@"+domain, "trial", "")
	source.Append("INBOX", "Subject: third\r\n\r\n")
	o.Run(pass)
	source.Must("SELECT INBOX", `UID STORE 3 +FLAGS (\Flagged)`)
	o.Run(pass)
}

func findFollow(n *harness.Node) {
	o := harness.Office{Node: n}
	o.IMAP("source@"+domain, password, "SELECT INBOX", `UID STORE 3 +FLAGS (\Deleted)`, "EXPUNGE")
	for range 2 { // the copy's UIDs have leapt, also those of the source
		o.Run(followingPass(o), "INBOX: 1 messages are only here")
	}
}

func findSwitch(n *harness.Node) {
	o := harness.Office{Node: n}
	findings, _ := n.Try("", "doctor", "--offline") // other checks fail without a DNS
	o.Has(string(findings), ": mirror@"+domain+`"`)
	o.Has(o.IMAP("mirror@"+domain, password, "EXAMINE INBOX", "UID FETCH 1:* ENVELOPE"), "UID 2 ", "second", "!first")
	o.Refuses("database erase erased --yes", "not found")
}

// importLetter imports one message from a file with a new path, which no journal knows.
func importLetter(o harness.Office, wanted string) {
	path := filepath.Join(o.T.TempDir(), "Trash")
	o.Must(os.WriteFile(path, []byte("From a Mon Nov  2 10:00:00 2026\nSubject: imported\n\ntext\n"), 0o600))
	o.Run("import mbox "+path+" --account importer@"+domain, wanted)
}

// storeImported leaves the record of an imported message that has been deleted.
func storeImported(n *harness.Node) {
	o := harness.Office{Node: n}
	o.Run("account add importer@" + domain + " --password-stdin")
	importLetter(o, `"messages":1,"already":0`)
	n.RawIMAP("importer").Must("SELECT Trash", `STORE 1 +FLAGS (\Deleted)`, "EXPUNGE")
}

func findImported(n *harness.Node) { importLetter(harness.Office{Node: n}, `"messages":0,"already":1`) }
