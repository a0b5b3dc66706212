package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// onlyCommands maps the operations that no administration page calls to what the pages offer
// instead.
var onlyCommands = map[string]string{
	"activate":           "only whoever runs the machines knows that the original has stopped",
	"waiting":            "the findings list the same",
	"encryption.policy":  "keys belong to whoever runs the machines",
	"encryption.require": "the same",
	"encryption.rotate":  "the same",
	"clock.show":         "a banner on every page",
	"clock.confirm":      "the same",
	"archive.search":     "auditors have a page of their own",
	"backup.about":       "the cluster makes the backups: backup.order",
	"backup.note":        "the same",
	"backup.tokens":      "the same",
	"backup.report":      "the same",
	"backup.drill":       "it needs a directory and a key file; the page shows the result",
	"backup.drills":      "the same",
	"backup.folders":     "a step of backup.restore",
	"backup.hashes":      "the same",
	"backup.settings":    "the same",
	"backup.holders":     "the same",
	"site.recreate":      "the same",
	"level.restore":      "the same",
	"level.list":         "the settings of a site",
	"level.set":          "the same, and saving a script",
	"spam.kept.show":     "the list of held messages",
	"cluster.skip":       "for the day on which no page can change anything",
	"cluster.trust":      "nobody can log in without a leader",
	"disk.reserve.show":  "for commands that write files beside the node",
	"account.id":         "a step of an import",
	"fetch.add":          "the owner has a page for it",
	"fetch.list":         "the same",
	"fetch.remove":       "the same",
	"fetch.run":          "the same",
	"schedule.list":      "the same",
	"schedule.remove":    "the same",
	"schedule.run":       "the same",
	"schedule.set":       "the same",
	"webhook.add":        "the same",
	"webhook.list":       "the same",
	"webhook.log":        "the same",
	"webhook.remove":     "the same",
	"webhook.resend":     "the same",
	"webhook.rotate":     "the same",
	"webhook.set":        "the same",
	"webhook.skip":       "the same",
	"webhook.test":       "the same",
	"fetch.set":          "the same",
	"imap.submitter":     "for servers of submission, which are set up by commands",
	"imap.submitters":    "the same",
	"queue.show":         "the queue, and the trace of a message",
	"sieve.activate":     "the owner has an editor",
	"sieve.deactivate":   "the same",
	"sieve.get":          "the same",
	"sieve.list":         "the same",
	"sieve.put":          "the same",
	"sieve.remove":       "the same",
	"sieve.test":         "the same",
	"sql.limits.show":    "the console imports within the node",
	"spam.check":         "check.message",
	"spam.key":           "the node looks at what is taught: spam.teach",
	"spam.learn":         "the same",

	"account.access.remove":  "account.entry.remove",
	"spam.correction.list":   "users have a page for it",
	"spam.correction.remove": "the same",

	"database.outbox":    "the console has a page for it",
	"database.inbox":     "the same",
	"database.mail":      "the same",
	"database.retry":     "the same",
	"suppression.list":   "the same",
	"suppression.add":    "the same",
	"suppression.remove": "the same",

	"alias.import":   "the text of the settings has aliases; a file of Postfix is on a server's disk",
	"switch.check":   "its file comes from a script on the old server; the preview shows one address",
	"database.erase": "a dropped database goes after a week; the urgent case is a full disk, and a shell",

	"policy.set":    "policy.save",
	"policy.remove": "an empty value in the text of the settings",

	"mask.add":         "the page of masked addresses, in each user's settings",
	"mask.list":        "the same",
	"mask.show":        "the same",
	"mask.set":         "the same",
	"mask.remove":      "the same",
	"assistant.add":    "the page of assistants, in each user's settings",
	"assistant.list":   "the same",
	"assistant.show":   "the same",
	"assistant.remove": "the same",
	"assistant.on":     "the same",
	"assistant.off":    "the same",
	"assistant.status": "the same",
}

// The administration pages can do everything that a command can ask of a running node.
func TestAdministrationCoversEveryOperation(t *testing.T) {
	t.Parallel()
	n, _ := startNode(t)

	files, err := filepath.Glob("../web/admin/*.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("got %v, %v, want some source files", files, err)
	}

	ofSites, _ := filepath.Glob("../web/sites/*.go") // the pattern is valid
	var source strings.Builder
	for _, name := range append(files, ofSites...) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		source.Write(text)
	}

	for name := range n.operations() {
		if strings.HasPrefix(name, "calendar.") || strings.HasPrefix(name, "contact.") {
			continue // like mail, these are for their owner's pages and not the administration's
		}
		asked := strings.Contains(source.String(), `"`+name+`"`)
		if asked == (onlyCommands[name] != "") {
			t.Errorf("%s: is it on a page? %v; in its place there is %q", name, asked,
				onlyCommands[name])
		}
	}
}
