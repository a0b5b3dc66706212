package main

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"trivet/internal/base/portuser"
	"trivet/internal/storage/owner"
	"trivet/node/config"
)

// warnOfTakenPorts wraps the commands that create a node, so that they name the programs on its ports. Call it
// after runAsOwner, because only root can see those programs.
func (c nodeCommands) warnOfTakenPorts(root *cobra.Command) {
	for _, name := range []string{"setup", "cluster join", "restore"} {
		wrapCommand(root, name, func(run runFunc) runFunc {
			return func(cmd *cobra.Command, args []string) error {
				if _, err := os.Stat(c.Dir.SettingsFile()); err == nil {
					return run(cmd, args)
				}

				listeners := portuser.All()
				if err := run(cmd, args); err != nil {
					return err
				}

				if err := c.checkPorts(listeners); err != nil {
					fmt.Fprintln(c.Err, "warning:", err)
				}
				return nil
			}
		})
	}
}

// checkPorts returns an error that names the listeners which keep the node from starting.
func (c nodeCommands) checkPorts(listeners []portuser.Listener) (taken error) {
	s := config.Default()
	text, err := os.ReadFile(c.Dir.SettingsFile())
	if err != nil || s.Read(text, c.Dir.SettingsFile()) != nil {
		return nil // serve reports that
	}

	// A node that is starting has its ports already.
	user, err := owner.Of(string(c.Dir))
	listeners = slices.DeleteFunc(listeners, func(l portuser.Listener) bool {
		return l.Program == "trivet" || err == nil && !user.IsRoot() && l.UID == user.UID
	})

	for _, name := range config.ListenNames {
		i := slices.IndexFunc(listeners, func(l portuser.Listener) bool { return l.Blocks(s.Listen[name]) })
		if i >= 0 {
			taken = errors.Join(taken, fmt.Errorf("%v, which the node needs for %s; %s", listeners[i], name, listeners[i].HowToStop()))
		}
	}
	return taken
}
