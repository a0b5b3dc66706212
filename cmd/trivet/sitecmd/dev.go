package sitecmd

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/hosting/archive"
	"trivet/internal/app/project"
	"trivet/node/apps"
	"trivet/node/clock"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/sites"
	"trivet/storage"
)

const (
	devSite       = "dev"
	devHost       = "app.localhost"
	watchInterval = 200 * time.Millisecond
)

// ThrowAway starts a temporary node with the given accounts and calls work once it is ready. By
// then the invocation's data directory is that of the temporary node.
type ThrowAway func(ctx context.Context, port uint16, accounts []string, work func() error) error

func (c siteCommands) devCommand(throwAway ThrowAway) *cobra.Command {
	cmd := cli.Command("dev DIR [KEY=VALUE…]",
		"Run a directory on this machine with a throw-away database, and reload it on each save",
		1, maxAssignments, nil)
	port := cmd.Flags().Uint16("port", 8787, "the `PORT` on loopback; a free one if it is taken")
	in := apps.Change{Target: apps.Target{Name: devSite, Environment: storage.Development}}
	complete := c.changeFlags(cmd, &in)
	options := projectFlags(cmd)
	options.Target = storage.Development
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if info, err := os.Stat(args[0]); err != nil || !info.IsDir() {
			return config.Usagef("%s is not a directory", args[0])
		}
		if err := complete(args[1:]); err != nil {
			return err
		}
		dir, found, err := project.Find(args[0], *options)
		if err != nil {
			return err
		}
		variables, err := project.DevVars(os.DirFS(dir), found)
		if err != nil {
			return err
		}
		maps.Copy(variables, in.Variables)
		in.Variables = variables
		return throwAway(cmd.Context(), *port, slices.Concat(in.Senders, in.Inboxes), func() error {
			if err := c.addDevSite(cmd.Context(), in); err != nil {
				return err
			}
			return c.watch(cmd, dir, found)
		})
	}
	return cmd
}

func (c siteCommands) addDevSite(ctx context.Context, settings apps.Change) error {
	setup := sites.Setup{Name: devSite, Hosts: []string{"production." + devHost}}
	if err := c.Ask(ctx, "site.add", setup, new(any)); err != nil {
		return err
	}
	setup.Environment, setup.Hosts, setup.Public = storage.Development, []string{devHost}, new(true)
	if err := c.Ask(ctx, "site.configure", setup, new(any)); err != nil {
		return err
	}
	return c.Ask(ctx, "site.set", settings, new(any))
}

// watch deploys a directory whenever it has changed, and prints the log.
func (c siteCommands) watch(cmd *cobra.Command, dir string, o project.Options) error {
	ctx, log := cmd.Context(), sites.LogQuery{Name: devSite}
	var before versions
	for running := true; running; running = clock.Sleep(ctx, watchInterval) {
		now, migrations := versionsIn(dir), apps.MigrationFolder
		if p, _ := project.Open(os.DirFS(dir), o); p != nil { // the deployment reports the error
			migrations = p.Migrations + "/"
			if info, err := os.Stat(filepath.Join(dir, p.Entry)); err == nil { // a build may hide it
				now[p.Entry] = versionOf(info)
			}
		}
		if before == nil || !maps.Equal(now, before) {
			if err := c.reload(ctx, dir, o, before.changedIn(migrations, now)); err != nil {
				fmt.Fprintln(c.Err, err)
			}
			before = now
		}
		if err := c.printLog(cmd, &log); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

func (c siteCommands) reload(
	ctx context.Context, dir string, o project.Options, resetDatabase bool,
) error {
	var site storage.Site
	if err := c.Ask(ctx, "site.show", control.Named{Name: devSite}, &site); err != nil {
		return err
	}
	if name := site.Environment(storage.Development).Database; resetDatabase && name != "" {
		fmt.Fprintln(c.Err, "a migration has changed, so the database starts empty")
		if err := c.Ask(ctx, "database.drop", control.Named{Name: name}, new(any)); err != nil {
			return err
		}
	}
	result, err := c.deploy(ctx, devSite, dir, o, false)
	if err != nil {
		return err
	}
	return c.printResult(result)
}

// versions maps file paths to modification times and sizes.
type versions map[string][2]int64

func versionOf(info fs.FileInfo) [2]int64 { return [2]int64{info.ModTime().UnixNano(), info.Size()} }

func versionsIn(dir string) versions {
	all := versions{}
	// Errors are ignored: the deployment reports unreadable files.
	fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return nil
		}
		hidden, packages := archive.Omitted(name, entry.IsDir()), entry.Name() == "node_modules"
		if info, err := entry.Info(); err == nil && !hidden && (packages || !entry.IsDir()) {
			all[name] = versionOf(info)
		}
		if entry.IsDir() && (hidden || packages) {
			return fs.SkipDir
		}
		return nil
	})
	return all
}

// changedIn reports whether an SQL file in a folder has changed or is gone.
func (v versions) changedIn(folder string, now versions) bool {
	for name, version := range v {
		if strings.HasPrefix(name, folder) && strings.HasSuffix(name, ".sql") && now[name] != version {
			return true
		}
	}
	return false
}
