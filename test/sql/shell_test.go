package sql

import (
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

func TestShellLeadsANewcomerOn(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t)
	n.Run("database add --dialect auto shop")
	n.Run("database add --dialect auto club")
	n.Refuses("sql -c VALUES(1)", "(club, shop, mail)")

	// The last line would be an error, if \q were taken as a part of the unfinished statement.
	shell := need.CommandContext(t.Context(), t, "script", "-qec", harness.Binary+" sql -d shop --data "+n.Data, "/dev/null")
	shell.Env = append(shell.Environ(), "TERM=dumb", "XDG_CONFIG_HOME="+t.TempDir())
	shell.Stdin = strings.NewReader("help\nSELECT 6 * 7;\nSELECT\n\\q\n;\n")

	out, err := shell.CombinedOutput()
	if got := string(out); err != nil || !strings.Contains(got, `\d`) || !strings.Contains(got, "42") || strings.Contains(got, "42601") ||
		strings.Contains(got, "syntax error") || strings.Contains(got, "unrecognized token") {
		t.Errorf("got %v and\n%s\nwant the help, 42 and no error", err, out)
	}
}
