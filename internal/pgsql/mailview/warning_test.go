package mailview

import (
	"testing"

	"trivet/pgsql/syntax"
)

func TestWarningKnowsWhoseColumnMailboxIs(t *testing.T) {
	for sql, want := range map[string]bool{
		"SELECT 1 FROM my_email WHERE mailbox = 'Work'":                                            true,
		"SELECT 1 FROM my_email WHERE mailbox = 'INBOX'":                                           false,
		"SELECT mailbox, count(*) FROM my_email GROUP BY 1":                                        true,
		"SELECT 1 FROM my_email WHERE id IN (SELECT id FROM message WHERE (mailbox = 'Work'))":     false,
		"SELECT 1 FROM message WHERE id IN (SELECT id FROM email) AND mailbox = 'Work'":            false,
		"SELECT 1 FROM my_email WHERE id IN (SELECT id FROM message) AND mailbox = 'Work'":         true,
		"SELECT 1 FROM message WHERE id IN (SELECT id FROM email WHERE mailbox = 'Work')":          true,
		"SELECT mailbox, count(*) FROM message GROUP BY 1 UNION SELECT 'all', count(*) FROM email": false,
		"WITH e AS (SELECT * FROM email) SELECT 1 FROM e WHERE mailbox = 'Work'":                   true,
		"SELECT 1 FROM email)) WHERE mailbox = 'Work'":                                             true,
	} {
		if got := Warning(syntax.Tokens(sql)); (got != "") != want {
			t.Errorf("%s: got %q, want a warning: %t", sql, got, want)
		}
	}
}
