package calendarcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/groupware"
	"trivet/node/calendars"
	"trivet/node/control"
)

func (c commands) importCommand() *cobra.Command {
	var into, user, charset string
	var partial bool
	cmd := c.command("import ADDRESS SOURCE",
		"Import a file, or from the URL of another server with its password on standard input", 2,
		func(cmd *cobra.Command, in calendars.Request, args []string) error {
			in.Name, in.Source.User = into, cmp.Or(user, in.Address)
			in.Charset, in.Partial = charset, partial
			bring := c.importFile
			if strings.HasPrefix(args[1], "https://") || strings.HasPrefix(args[1], "http://") {
				bring = c.pull
			}
			result, err := bring(cmd, in, args[1])
			if err != nil {
				return err
			}
			return c.printImported(result)
		})
	cmd.Flags().StringVar(&into, "into", "",
		"name of "+c.noun+" for a file; empty: the default one, or those that a ZIP file names")
	cmd.Flags().StringVar(&charset, "charset", "", "for a file that is not UTF-8: such as windows-1252")
	cmd.Flags().BoolVar(&partial, "partial", false, "import a file even if items lose data, such as an unreadable line or an unknown time zone")
	cmd.Flags().StringVar(&user, "user", "",
		"user name at the server; empty: the account's address")
	return cmd
}

func (c commands) importFile(
	cmd *cobra.Command, in calendars.Request, path string,
) (groupware.Imported, error) {
	file, err := os.Open(path)
	if err != nil {
		return groupware.Imported{}, err
	}
	defer file.Close()
	return calendars.Import(cmd.Context(), control.NewClient(c.Dir), in, file)
}

func (c commands) pull(
	cmd *cobra.Command, in calendars.Request, url string,
) (out groupware.Imported, err error) {
	in.Source.URL = url
	if in.Name != "" || in.Charset != "" {
		return out, cli.UsageOf(cmd, errors.New("--into and --charset are for files only"))
	}
	if in.Source.Password, err = c.ReadPasswordLine(); err == nil {
		err = control.NewClient(c.Dir).Do(cmd.Context(), calendars.Subject(c.kind)+".pull", in,
			&out)
	}
	return out, err
}

func (c commands) printImported(r groupware.Imported) error {
	err := c.Print(r, func(w io.Writer) {
		cli.PrintBalance(w, r.Saved(), r.Unchanged, r.Skipped)
		for _, line := range slices.Concat(r.Problems, r.Notes) {
			fmt.Fprintln(w, line)
		}
		if r.Updated > 0 {
			fmt.Fprintf(w, "%d of the imported items updated existing ones.\n", r.Updated)
		}
	})
	if err == nil && r.Failed > 0 {
		return fmt.Errorf("%d could not be imported; all others were", r.Failed)
	}
	return err
}

func (c commands) export() *cobra.Command {
	return c.command("export ADDRESS NAME FILE", "Export "+c.noun+" into a new file", 3,
		func(cmd *cobra.Command, in calendars.Request, args []string) error {
			content, err := calendars.Export(cmd.Context(), control.NewClient(c.Dir), in)
			if err != nil {
				return err
			}
			defer content.Close()
			file, err := os.OpenFile(args[2], os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
			if err != nil {
				return err
			}
			size, err := io.Copy(file, content)
			if err := cmp.Or(err, file.Sync(), file.Close()); err != nil {
				return errors.Join(err, os.Remove(args[2]))
			}
			return c.Print(map[string]any{"file": args[2], "bytes": size},
				cli.Line("wrote %d bytes to %s", size, args[2]))
		})
}
