package sitecmd

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"trivet/app/child/bundle"
	"trivet/cmd/trivet/cli"
	"trivet/hosting/archive"
	"trivet/internal/app/project"
	"trivet/internal/base/durable"
	"trivet/node/config"
	"trivet/node/sites"
	"trivet/storage"
)

// projectFlags adds the flags that select a Workers project's configuration.
func projectFlags(cmd *cobra.Command) *project.Options {
	o := new(project.Options)
	cmd.Flags().StringVar(&o.Config, "config", "", "wrangler's configuration `FILE`, relative to DIR")
	cmd.Flags().StringVar(&o.Env, "env", "", "the `NAME` of the environment in that configuration")
	return o
}

func targetFlag(cmd *cobra.Command, o *project.Options) {
	cmd.Flags().StringVar(&o.Target, "to", storage.Production,
		"the `ENVIRONMENT`: production, staging or development")
}

func (c siteCommands) packCommand() *cobra.Command {
	cmd := cli.Command("pack DIR FILE", "Bundle a directory into a ZIP file to upload", 2, 2, nil)
	options := projectFlags(cmd)
	targetFlag(cmd, options)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if filepath.Ext(args[1]) != ".zip" {
			return config.Usagef("the name of the file must end in .zip")
		}
		if err := sites.CheckEnvironment(&options.Target); err != nil {
			return err
		}
		if err := packInto(args[1], args[0], *options); err != nil {
			return err
		}
		return c.Print(map[string]string{"file": args[1]},
			func(w io.Writer) { fmt.Fprintln(w, "wrote", args[1]) })
	}
	return cmd
}

// packInto writes a ZIP file, which appears whole or not at all.
func packInto(name, dir string, o project.Options) error {
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return config.Usagef("%s is not a directory", dir)
	}
	if contains(dir, name) {
		return config.Usagef("choose a file outside %s, where no deployment can publish it", dir)
	}
	file, err := os.CreateTemp(filepath.Dir(name), ".pack-*")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	if err := cmp.Or(pack(file, dir, o), file.Sync(), file.Close()); err != nil {
		return err
	}
	return durable.Replace(file.Name(), name)
}

func contains(dir, name string) bool {
	dir, _ = filepath.Abs(dir) // fails only without a working directory, as all that follows will
	name, _ = filepath.Abs(name)
	relative, err := filepath.Rel(dir, name)
	return err == nil && filepath.IsLocal(relative)
}

// pack writes source to w: a directory as a ZIP archive, a file unchanged.
func pack(w io.Writer, source string, o project.Options) error {
	file, err := os.Open(source)
	if err != nil {
		return err
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.IsDir() {
		buffered := bufio.NewWriterSize(w, 64<<10)
		return cmp.Or(packFolder(buffered, source, o), buffered.Flush())
	}
	if o.Config+o.Env != "" {
		return errors.New("--config and --env need a directory, not a ZIP file")
	}
	_, err = io.Copy(w, file)
	return err
}

func packFolder(w io.Writer, dir string, o project.Options) error {
	dir, o, err := project.Find(dir, o)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(dir) // so that no link leads to assets outside it
	if err != nil {
		return err
	}
	defer root.Close()
	p, err := project.Open(root.FS(), o)
	switch {
	case err != nil:
		return err
	case p == nil:
		return archive.Pack(w, root.FS())
	case p.Entry == "":
		return p.Pack(w, nil, nil)
	}
	program, sources, err := bundle.Folder(dir, p.Entry, p.Bundling)
	if err != nil {
		return err
	}
	return p.Pack(w, program, sources)
}
