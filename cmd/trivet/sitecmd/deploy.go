package sitecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/app/project"
	"trivet/node/control"
	"trivet/node/sites"
	"trivet/storage"
)

const keepClosedHelp = "refuse a deployment that admits more visitors; =false opens"

func (c siteCommands) deployCommand() *cobra.Command {
	cmd := cli.Command("deploy NAME DIR", "Publish a directory or a ZIP file atomically", 2, 2, nil)
	options := projectFlags(cmd)
	targetFlag(cmd, options)
	keepClosed := cmd.Flags().Bool("keep-closed", true, keepClosedHelp)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		result, err := c.deploy(cmd.Context(), args[0], args[1], *options, *keepClosed)
		if err != nil {
			return err
		}
		return c.printResult(result)
	}
	return cmd
}

func (c siteCommands) deploy(
	ctx context.Context, site, source string, o project.Options, keepClosed bool,
) (result sites.Result, err error) {
	if err := sites.CheckEnvironment(&o.Target); err != nil {
		return result, err
	}
	zip, w := io.Pipe()
	packed := make(chan error, 1)
	go func() {
		err := pack(w, source, o)
		w.CloseWithError(err)
		packed <- err
	}()
	query := url.Values{"site": {site}, "to": {o.Target}, "keep_closed": {strconv.FormatBool(keepClosed)}}
	err = control.NewClient(c.Dir).Upload(ctx, sites.PathDeploy+"?"+query.Encode(), zip, &result)
	zip.Close()
	if cause := <-packed; cause != nil && !errors.Is(cause, io.ErrClosedPipe) {
		err = fmt.Errorf("nothing was deployed: %w", cause)
	}
	return result, err
}

func (c siteCommands) rollbackCommand() *cobra.Command {
	var in sites.Rollback
	cmd := cli.Command("rollback NAME", "Go back to an earlier deployment", 1, 1, nil)
	cmd.Flags().IntVar(&in.Deployment, "to", 0, "deployment `NUMBER`; by default the previous one")
	cmd.Flags().StringVar(&in.Environment, "on", storage.Production, "the `ENVIRONMENT`")
	in.KeepClosed = cmd.Flags().Bool("keep-closed", true, keepClosedHelp)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Name = args[0]
		return cli.Call(c.Invocation, cmd, "site.rollback", in, printDeployed)
	}
	return cmd
}

func (c siteCommands) printResult(r sites.Result) error {
	return c.Print(r, func(w io.Writer) { printDeployed(w, r) })
}

func printDeployed(w io.Writer, r sites.Result) {
	fmt.Fprintf(w, "%s shows deployment %d (files: %d; %d new, %d changed, %d removed)\n",
		r.URL, r.Deployment, r.Files, r.Added, r.Changed, r.Removed)
	for _, note := range r.Notes {
		fmt.Fprintln(w, note)
	}
}
