package sitecmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/hosting/archive"
	"trivet/node/control"
	"trivet/node/sites"
	"trivet/storage"
)

func (c siteCommands) deployCommand() *cobra.Command {
	cmd := cli.Command("deploy NAME DIR", "Publish a directory or a ZIP file atomically", 2, 2, nil)
	to := cmd.Flags().String("to", storage.Production,
		"the `ENVIRONMENT`: production, staging or development")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		result, err := c.deploy(cmd.Context(), args[0], *to, args[1])
		if err != nil {
			return err
		}
		return c.printResult(result)
	}
	return cmd
}

func (c siteCommands) deploy(
	ctx context.Context, site, environment, source string,
) (result sites.Result, err error) {
	zip, w := io.Pipe()
	packed := make(chan error, 1)
	go func() {
		err := pack(w, source)
		w.CloseWithError(err)
		packed <- err
	}()
	query := url.Values{"site": {site}, "to": {environment}}
	err = control.NewClient(c.Dir).Upload(ctx, sites.PathDeploy+"?"+query.Encode(), zip, &result)
	zip.Close()
	if cause := <-packed; cause != nil && !errors.Is(cause, io.ErrClosedPipe) {
		err = fmt.Errorf("nothing was deployed: %w", cause)
	}
	return result, err
}

// pack writes source to w: a directory as a ZIP archive, a file unchanged.
func pack(w io.Writer, source string) error {
	file, err := os.Open(source)
	if err != nil {
		return err
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.IsDir() {
		buffered := bufio.NewWriterSize(w, 64<<10)
		return cmp.Or(archive.Pack(buffered, os.DirFS(source)), buffered.Flush())
	}
	_, err = io.Copy(w, file)
	return err
}

func (c siteCommands) promoteCommand() *cobra.Command {
	return cli.Command("promote NAME FROM TO", "Promote a deployment to another environment", 3, 3,
		func(cmd *cobra.Command, args []string) error {
			return c.switchBy(cmd, "site.promote",
				sites.Promotion{Name: args[0], From: args[1], To: args[2]})
		})
}

func (c siteCommands) rollbackCommand() *cobra.Command {
	var in sites.Rollback
	cmd := cli.Command("rollback NAME", "Go back to an earlier deployment", 1, 1, nil)
	cmd.Flags().IntVar(&in.Deployment, "to", 0, "deployment `NUMBER`; by default the previous one")
	cmd.Flags().StringVar(&in.Environment, "on", storage.Production, "the `ENVIRONMENT`")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Name = args[0]
		return c.switchBy(cmd, "site.rollback", in)
	}
	return cmd
}

func (c siteCommands) switchBy(cmd *cobra.Command, operation string, in any) error {
	var result sites.Result
	if err := c.Ask(cmd.Context(), operation, in, &result); err != nil {
		return err
	}
	return c.printResult(result)
}

func (c siteCommands) printResult(r sites.Result) error {
	return c.Print(r, func(w io.Writer) {
		fmt.Fprintf(w, "%s shows deployment %d (files: %d; %d new, %d changed, %d removed)\n",
			r.URL, r.Deployment, r.Files, r.Added, r.Changed, r.Removed)
		for _, note := range r.Notes {
			fmt.Fprintln(w, note)
		}
	})
}
