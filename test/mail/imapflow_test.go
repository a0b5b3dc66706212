package mail

import (
	"bytes"
	"path/filepath"
	"testing"

	"trivet/test/internal/harness"
)

// imapflow is the version of Node's client that the round was written for.
const imapflow = "imapflow@2.10.2"

// testImapflow plays testdata/imapflow_round.mjs, which asserts by itself. It needs node, and npm to get
// the client once from its registry; without them it is skipped, which fails CI.
func testImapflow(t *testing.T, d *demo) {
	modules := harness.NPMPackage(t, imapflow)
	c := harness.Client{T: t, Home: t.TempDir()}
	script, err := filepath.Abs(filepath.Join("testdata", "imapflow_round.mjs"))
	if err != nil {
		t.Fatal(err)
	}
	bob := d.Accounts[1]
	out := c.Run("node", script, modules, harness.Port(d.Listen["imap"]), harness.Port(d.Listen["smtp"]), c.Write("login", bob.Address+"\n"+bob.Password))
	if !bytes.HasSuffix(bytes.TrimSpace(out), []byte("all done")) {
		t.Errorf("the round ended early:\n%s", out)
	}
}
