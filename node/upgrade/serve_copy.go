package upgrade

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"trivet/format/textfile"
	"trivet/internal/base/lazyregexp"
	"trivet/internal/node/answers"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
)

const (
	startTime      = 5 * time.Minute
	startPollEvery = 20 * time.Millisecond
)

// isolation has the flags of a copy. Being a trial keeps it from sending.
var isolation = []string{"--listen=sql=127.0.0.1:0", "--resolver=off", "--connection-rate=0", "--login-throttle=off", "--log-level=error"}

var settingsOfCopy = lazyregexp.New(`^(node|hostname|disk-reserve|sql-[a-z-]+) =`)

// trimSettings removes the settings that no answer depends on, such as the original's certificates and addresses.
func trimSettings(dir datadir.Dir) error {
	text, err := textfile.ReadFile(dir.SettingsFile())
	if err != nil {
		return err
	}

	var kept []byte
	for line := range strings.Lines(string(text)) {
		if settingsOfCopy.MatchString(line) {
			kept = append(kept, line...)
		}
	}
	return datadir.WriteFile(dir.SettingsFile(), kept)
}

// serveCopy runs a release on the copy. logins holds the app passwords that were made in that copy, by address.
func (u *Upgrade) serveCopy(ctx context.Context, b binary, logins map[string]string) (n answers.Node, err error) {
	if err := trimSettings(u.copy()); err != nil {
		return n, err
	}

	ctx, cancel := context.WithCancelCause(ctx)
	cmd := u.command(ctx, b.path, append([]string{"serve", "--data", string(u.copy())}, isolation...)...)

	// The binary may be a script that starts the node.
	cmd.SysProcAttr.Setpgid = true
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second

	ended := make(chan struct{})
	go func() {
		defer close(ended)

		var log bytes.Buffer
		cmd.Stderr = &log
		err := cmd.Run()
		cancel(fmt.Errorf("serve: %v: %s", err, &log)) // it is shown only before the first query
	}()

	n.Dir = u.copy()
	n.Stop = func() {
		cancel(nil)
		<-ended
	}
	n.Password = func(ctx context.Context, address string) (_ string, err error) {
		if logins[address] == "" {
			logins[address], err = u.addPassword(ctx, b, address)
		}
		return logins[address], err
	}

	if n.Listener, err = u.awaitCopy(ctx, b.Level); err != nil {
		n.Stop()
	}
	return n, err
}

// awaitCopy waits until the copy is ready at a feature level, and returns the address of its sql listener.
func (u *Upgrade) awaitCopy(ctx context.Context, level int) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, startTime, fmt.Errorf("the copy is not ready after %v", startTime))
	defer cancel()

	for client := control.NewClient(u.copy()); ctx.Err() == nil; time.Sleep(startPollEvery) {
		var s cluster.Status
		if client.Ask(ctx, "status", control.Nothing{}, &s) == nil && s.Ready && s.Level >= level {
			return s.Listen[config.ListenSQL], nil
		}
	}
	return "", context.Cause(ctx)
}

// addPassword gives an account an app password in the copy. That also works with a second factor or single sign-on.
func (u *Upgrade) addPassword(ctx context.Context, b binary, address string) (string, error) {
	out, err := exec.CommandContext(ctx, b.path, "account", "app-password", "add", "--scope=sql", "--json",
		"--data", string(u.copy()), "--", address, "upgrade-"+rand.Text()).Output()
	if err != nil {
		return "", err
	}

	var made struct{ Password string }
	err = json.Unmarshal(out, &made)
	return made.Password, err
}
