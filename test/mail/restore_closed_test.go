package mail

import (
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

func TestRestoreKeepsFoldersClosed(t *testing.T) {
	t.Parallel()
	const boss, asst, heir = "boss@" + domain, "asst@" + domain, "heir@" + domain
	n, shelf := harness.NewNode(t, "boss", "asst", "heir"), t.TempDir()
	n.Command("", "account", "access", "add", boss, asst, "read")
	n.Command("", "account", "access", "add", heir, asst, "read")
	harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("boss", 1, 500))

	owner := n.RawIMAP("boss")
	defer owner.Close()
	owner.Must("CREATE HR", "CREATE HR/Pay", "CREATE Later", "CREATE Open", "DELETEACL HR "+asst, "DELETEACL HR/Pay "+asst,
		"SELECT INBOX", "COPY 1 HR", "COPY 1 HR/Pay", "COPY 1 Later", "COPY 1 Open")
	n.Command("", "backup", shelf)
	owner.Must("DELETEACL Later " + asst)

	// restore checks the result, and the folders that the assistant sees afterwards. A "!" negates.
	restore := func(flags, says string, folders ...string) {
		t.Helper()
		if got := string(n.Plain(append([]string{"restore", shelf, "--account", boss}, strings.Fields(flags)...)...)); !strings.Contains(got, says) {
			t.Errorf("restore %s: got %s, want %q", flags, got, says)
		}

		colleague := n.RawIMAP("asst")
		defer colleague.Close()
		listed := strings.ReplaceAll(string(colleague.Command(`LIST "" *`)), `"`, "")
		for _, folder := range folders {
			if name, closed := strings.CutPrefix(folder, "!"); strings.Contains(listed, name) == closed {
				t.Errorf("restore %s: got %s, want %q", flags, listed, folder)
			}
		}
	}

	for _, flags := range []string{"--missing", "--folder HR", "--folder HR/Pay"} {
		owner.Must("DELETE HR/Pay", "DELETE HR")
		restore(flags, `kept closed: the folder "HR`, "!/HR", boss+"/INBOX")
	}

	// A folder that only has the name keeps its rights, and gets no withheld mail.
	owner.Must("DELETE HR/Pay", "DELETE HR", "CREATE HR")
	restore("--missing", `kept closed: the folder "Restored `, boss+"/HR")
	if got := string(owner.Command("STATUS HR (MESSAGES)")); !strings.Contains(got, "MESSAGES 0") {
		t.Errorf("got %s, want no message in the shared folder", got)
	}
	owner.Must("DELETEACL HR " + asst)

	restore("", "kept closed", "!/HR", "!/Later")
	restore("--into Copy", `kept closed: the folder "Copy/Later"`, "!/HR", "!/Later", "Copy/Open")
	restore("--into Copy --to "+heir, `kept closed: the folder "Copy/HR"`, "!/HR", "!/Later", heir+"/Copy/Open")
}
