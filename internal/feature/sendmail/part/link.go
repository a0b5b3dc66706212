package part

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"

	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/node/health"
	"trivet/node/replica"
)

// link is the path at which cron and other programs expect a mail server.
const link = "/usr/sbin/sendmail"

// checkLink returns the check that the link leads to this node. It applies only to the machine's own mail server,
// which has the default directory and port 25.
func checkLink(r *replica.Replica) func(context.Context) []health.Finding {
	return func(context.Context) []health.Finding {
		if r.Dir != datadir.Default || !strings.HasSuffix(r.Settings.Listen[config.ListenSMTP], ":25") {
			return nil
		}

		other := otherProgram(link)
		if other == "" {
			return nil
		}
		return []health.Finding{{ID: "sendmail-other", Check: health.Say("sendmail"), Status: health.Warn,
			Found: health.Say("sendmail-other", link, other), Advice: health.Say("sendmail-other-advice")}}
	}
}

// otherProgram returns the file that path leads to, or "" if there is none, or if it is Trivet or a script
// that calls Trivet.
func otherProgram(path string) string {
	target, err := filepath.EvalSymlinks(path)
	if err != nil || strings.HasPrefix(filepath.Base(target), "trivet") {
		return ""
	}

	file, err := os.Open(target)
	if err != nil {
		return target
	}
	defer file.Close()

	start, _ := io.ReadAll(io.LimitReader(file, 4096)) // what cannot be read is no script of ours
	if bytes.HasPrefix(start, []byte("#!")) && bytes.Contains(start, []byte("trivet")) {
		return ""
	}
	return target
}
