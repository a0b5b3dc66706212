package sitecmd

import (
	_ "embed" // env.d.ts
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"trivet/cmd/trivet/cli"
	"trivet/format/textfile"
	"trivet/node/apps"
	"trivet/node/config"
	"trivet/storage"
)

const maxAssignments = 129

func (c siteCommands) setCommand() *cobra.Command {
	cmd := cli.Command("set NAME [KEY=VALUE…]",
		"Change a site's names and rules, or show or change its application's settings",
		1, maxAssignments, nil)
	var in apps.Change
	cmd.Flags().StringVar(&in.Environment, "on", storage.Production, "the `ENVIRONMENT`")
	cmd.Flags().StringArrayVar(&in.Unset, "unset", nil, "remove the variable or secret `KEY`")
	complete := c.changeFlags(cmd, &in)
	var setup setupFlags
	setup.bind(cmd)
	setup.bindShortRules(cmd)
	setup.bindKeepClosed(cmd)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Name = args[0]
		if err := complete(args[1:]); err != nil {
			return err
		}

		changesApp := !reflect.DeepEqual(in, apps.Change{Target: in.Target})
		changesSite := slices.ContainsFunc([]string{"host", "rules", "proxy", "allow"}, cmd.Flags().Changed)
		switch {
		case changesApp && changesSite:
			return cli.UsageOf(cmd, errors.New("change the names and rules in one command, and the application in another"))
		case changesSite:
			setup.Environment = in.Environment
			return c.configure(cmd, in.Name, setup)
		case changesApp:
			return cli.Call(c.Invocation, cmd, "site.set", in, writeAppSettings)
		}
		return cli.Call(c.Invocation, cmd, "site.app.show", in.Target, writeAppSettings)
	}
	return cmd
}

// changeFlags adds the flags that change an application's settings. After parsing, the returned
// function completes in with the variable assignments, limits and secrets.
func (c siteCommands) changeFlags(cmd *cobra.Command, in *apps.Change) func([]string) error {
	flags := cmd.Flags()
	secrets := flags.StringArray("secret", nil,
		"set the secret `KEY`, from the terminal or standard input")
	limits := flags.StringSlice("limit", nil, "change a limit: `NAME=VALUE`")
	flags.StringArrayVar(&in.Schedules, "cron", nil,
		"every `SCHEDULE` for the scheduled handler; '' for none")
	flags.StringSliceVar(&in.Senders, "send-from", nil,
		"every `ADDRESS` that env.MAIL may send from; '' for none")
	flags.StringSliceVar(&in.Inboxes, "inbox", nil,
		"every `ACCOUNT` whose new mail goes to the email handler; '' for none")
	return func(assignments []string) (err error) {
		in.Schedules = slices.DeleteFunc(in.Schedules, func(s string) bool { return s == "" })
		if in.Variables, err = parseAssignments(assignments); err == nil {
			in.Limits, err = parseAssignments(*limits)
		}
		if err == nil && len(*secrets) > 0 {
			in.Secrets, err = c.readSecrets(*secrets)
		}
		return err
	}
}

func parseAssignments(list []string) (map[string]string, error) {
	if len(list) == 0 {
		return nil, nil
	}
	values := map[string]string{}
	for _, assignment := range list {
		name, value, found := strings.Cut(assignment, "=")
		if !found || !utf8.ValidString(value) {
			return nil, config.Usagef("write variables and limits as NAME=VALUE, in UTF-8")
		}
		values[name] = value
	}
	return values, nil
}

func (c siteCommands) readSecrets(names []string) (_ map[string]string, err error) {
	secrets := map[string]string{}
	for _, name := range names {
		var value []byte
		switch file, _ := c.In.(*os.File); {
		case strings.Contains(name, "="):
			err = config.Usagef("--secret takes only the name; others can see arguments")
		case file != nil && term.IsTerminal(int(file.Fd())):
			fmt.Fprintf(c.Err, "%s: ", name)
			value, err = term.ReadPassword(int(file.Fd()))
			fmt.Fprintln(c.Err)
		case len(names) > 1:
			err = config.Usagef("standard input can supply only one secret; set them one by one")
		default:
			value, err = io.ReadAll(io.LimitReader(c.In, 2*apps.MaxValue))
		}
		if err != nil {
			return nil, err
		}
		if value, err = textfile.DecodeSecret(value); err != nil {
			return nil, config.Usagef("the secret: %v, or encode binary data in base64", err)
		}
		secrets[name] = strings.TrimSuffix(strings.TrimSuffix(string(value), "\n"), "\r")
	}
	return secrets, nil
}

func writeAppSettings(w io.Writer, s apps.Settings) {
	for _, name := range slices.Sorted(maps.Keys(s.Variables)) {
		fmt.Fprintf(w, "variable\t%s=%q\n", name, s.Variables[name])
	}
	kinds := []string{"secret", "cron", "send-from", "inbox"}
	for i, list := range [][]string{s.Secrets, s.Schedules, s.Senders, s.Inboxes} {
		for _, entry := range list {
			fmt.Fprintf(w, "%s\t%s\n", kinds[i], entry)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Deployed.Variables)) {
		fmt.Fprintf(w, "deployed\tvariable %s=%q\n", name, s.Deployed.Variables[name])
	}
	for _, b := range s.Deployed.Bindings {
		fmt.Fprintf(w, "deployed\tbinding %s (%s)\n", b.Name, b.Kind)
	}
	for _, cron := range s.Deployed.Crons {
		fmt.Fprintf(w, "deployed\tcron %q\n", cron)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Limits)) {
		fmt.Fprintf(w, "limit\t%s=%s\n", name, s.Limits[name])
	}
}

//go:embed env.d.ts
var declarations string

func (c siteCommands) typesCommand() *cobra.Command {
	return cli.Command("types", "Print TypeScript declarations for applications", 0, 0,
		func(*cobra.Command, []string) error {
			return c.Print(map[string]string{"types": declarations},
				func(w io.Writer) { io.WriteString(w, declarations) })
		})
}
