package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"trivet/internal/base/portuser"
	"trivet/internal/storage/owner"
	"trivet/node/control"
	"trivet/node/datadir"
)

// serviceUser is the user that the packages create for the default data directory.
const serviceUser = "trivet"

// Commands that create files which the service must be able to use.
var (
	installCommands = []string{"setup", "start", "cluster join", "restore"} // may create the directory
	writeCommands   = []string{"serve", "demo", "verify", "cluster recover", "backup", "backup claim",
		"import imap", "import maildir", "import mbox",
		"encryption key", "encryption enable", "encryption disable", "encryption rotate"}
)

// runFunc is the body of a command.
type runFunc = func(cmd *cobra.Command, args []string) error

// wrapCommand replaces the body of the command with a name like "cluster join".
func wrapCommand(root *cobra.Command, name string, wrap func(runFunc) runFunc) {
	cmd := commandAt(root, name)
	cmd.RunE = wrap(cmd.RunE)
}

// runAsOwner wraps the commands that write the node's files so that, when root runs them, they
// switch to the owner of the data directory.
func (c nodeCommands) runAsOwner(root *cobra.Command) {
	for _, name := range slices.Concat(installCommands, writeCommands) {
		wrapCommand(root, name, func(run runFunc) runFunc {
			return func(cmd *cobra.Command, args []string) error {
				if err := c.dropRoot(name, args); err != nil {
					return err
				}
				err := run(cmd, args)
				if errors.Is(err, fs.ErrPermission) {
					return c.explainDenial(err)
				}
				return err
			}
		})
	}
}

// dropRoot switches to the owner of the data directory if the process runs as root. A backup command on
// a directory that only root can write stays with root. A command that installs into the default
// directory first gives that to serviceUser, if it is empty.
func (c nodeCommands) dropRoot(command string, args []string) error {
	if !owner.Current().IsRoot() {
		return nil
	}
	if strings.HasPrefix(command, "backup") && len(args) > 0 && onlyRootWrites(args[0]) {
		return nil
	}

	if slices.Contains(installCommands, command) && c.Dir == datadir.Default {
		if err := chownEmptyDir(c.Dir, serviceUser); err != nil {
			return err
		}
	}

	user, err := owner.Of(string(c.Dir))
	if err != nil || user.IsRoot() {
		return nil // the command itself reports a bad directory
	}
	if err := user.Become(); err != nil {
		return fmt.Errorf("switch to %v, the owner of %s: %w; run the command as that user",
			user, c.Dir, err)
	}
	return nil
}

// onlyRootWrites reports whether a directory is root's alone. No scheduled backup goes there, and
// its file system may refuse other users whatever their capabilities, as FUSE and NFS do.
func onlyRootWrites(dir string) bool {
	user, err := owner.Of(dir)
	if err != nil || !user.IsRoot() {
		return false
	}
	info, err := os.Stat(dir)
	return err == nil && info.Mode().Perm()&0o022 == 0
}

// chownEmptyDir hands a data directory that is missing, or root's and empty, to the user with that
// name, if there is one. That is how it looks after it was wiped, or on a new volume.
func chownEmptyDir(dir datadir.Dir, name string) error {
	user, err := owner.Named(name)
	if err != nil {
		return nil
	}
	if err := dir.Create(); err != nil {
		return err
	}

	now, err := owner.Of(string(dir))
	if err != nil || !now.IsRoot() {
		return err
	}

	entries, err := os.ReadDir(string(dir))
	inUse := func(e fs.DirEntry) bool { return e.Name() != "lost+found" }
	if err != nil || slices.ContainsFunc(entries, inUse) {
		return err
	}
	return os.Chown(string(dir), user.UID, user.Groups[0])
}

// explainDenial adds the next step to an error about permissions.
func (c nodeCommands) explainDenial(err error) error {
	user, unknown := owner.Of(string(c.Dir))
	if unknown != nil || user.UID != owner.Current().UID {
		return err
	}
	if problem := c.checkOwners(); problem != nil {
		return errors.Join(err, problem)
	}

	return fmt.Errorf("%w; this command works as %v, the owner of %s: give that user access",
		err, user, c.Dir)
}

// explainStopped extends a "node is not running" error with what keeps the node from starting: the
// ownership of files, and other programs on its ports.
func (c nodeCommands) explainStopped(err error) error {
	if errors.Is(err, control.ErrNotRunning) {
		return errors.Join(err, c.checkOwners(), c.checkPorts(portuser.All()))
	}
	return err
}

// checkOwners returns an error that lists the files in the data directory that its owner cannot
// use.
func (c nodeCommands) checkOwners() error {
	user, err := owner.Of(string(c.Dir))
	if err != nil {
		return nil
	}
	if files := user.Unusable(string(c.Dir)); len(files) > 0 {
		return fmt.Errorf("%v cannot use files of another owner: %s; run: %s", user,
			owner.List(files), user.ChownCommand(string(c.Dir)))
	}
	return nil
}
