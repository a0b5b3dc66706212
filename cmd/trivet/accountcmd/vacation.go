package accountcmd

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/format/textfile"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/storage"
)

func (c addressCommands) vacationCommand() *cobra.Command {
	vacation := cli.Group("vacation", "Automatic replies (out of office)")
	vacation.AddCommand(
		c.vacationSetCommand(),
		cli.DeclaredAs[control.Named](c.Invocation, "vacation.show", "show ADDRESS",
			"Show the automatic reply of an account", printVacation),
		cli.Command("remove ADDRESS", "Turn off the automatic reply of an account", 1, 1,
			c.vacationRemove),
	)
	return vacation
}

// moment is a flag value that holds a date or an RFC 3339 time.
type moment struct{ time.Time }

func (m *moment) Set(s string) error {
	for _, layout := range []string{time.DateOnly, time.RFC3339} {
		if t, err := time.ParseInLocation(layout, s, time.Local); err == nil {
			m.Time = t
			return nil
		}
	}
	return fmt.Errorf("invalid date %q; write 2026-12-24 or 2026-12-24T15:00:00Z", s)
}

func (m *moment) String() string {
	if m.IsZero() {
		return ""
	}
	return m.Format(time.RFC3339)
}
func (*moment) Type() string { return "DAY" }

func (c addressCommands) vacationSetCommand() *cobra.Command {
	cmd := cli.Command("set ADDRESS",
		"Set the automatic reply of an account, with the text on standard input", 1, 1, nil)
	var from, until moment
	days := config.Duration(storage.DefaultVacationEvery)
	flags := cmd.Flags()
	subject := flags.String("subject", "", `subject; without it, "Auto: " and that of the message`)
	flags.Var(&from, "from", "first day on which replies are sent")
	flags.Var(&until, "until", "first day on which replies are no longer sent")
	flags.Var(&days, "every", "minimum time between replies to one sender; at least 24h")
	cli.ExplainInitialDefaults(cmd)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		address, err := cli.AddressArgument(args[0])
		if err != nil {
			return err
		}
		text, err := io.ReadAll(io.LimitReader(textfile.Unmarked(c.In), storage.MaxVacationText+1))
		if err == nil && len(text) <= storage.MaxVacationText { // the node refuses a longer one
			text, err = textfile.Decode(text)
		}
		if err != nil {
			return fmt.Errorf("read the text from standard input: %w", err)
		}
		if len(text) == 0 {
			return cli.UsageOf(cmd, fmt.Errorf("there is no text on standard input"))
		}
		in := map[string]any{"address": address, "text": string(text), "subject": *subject,
			"from": from.Time, "until": until.Time, "every": time.Duration(days)}
		cli.OmitUnset(cmd, in, "subject", "from", "until", "every")
		return cli.Call(c.Invocation, cmd, "vacation.set", in, func(w io.Writer, out storage.Vacation) {
			fmt.Fprintf(w, "automatic reply enabled for %s\n", out.Address)
		})
	}
	return cmd
}

func printVacation(w io.Writer, v storage.Vacation) {
	if v.Text == "" {
		fmt.Fprintf(w, "%s has no automatic reply\n", v.Address)
		return
	}
	for _, bound := range []struct {
		name string
		at   time.Time
	}{{"from", v.From}, {"until", v.Until}} {
		if !bound.at.IsZero() {
			fmt.Fprintf(w, "%s %s\n", bound.name, bound.at.Local().Format(time.DateTime))
		}
	}
	if v.Subject != "" {
		fmt.Fprintf(w, "Subject: %s\n", v.Subject)
	}
	fmt.Fprintf(w, "\n%s", v.Text)
}

func (c addressCommands) vacationRemove(cmd *cobra.Command, args []string) error {
	address, err := cli.AddressArgument(args[0])
	if err != nil {
		return err
	}
	if err := c.Ask(cmd.Context(), "vacation.set", storage.Vacation{Address: address},
		&storage.Vacation{}); err != nil {
		return err
	}
	return c.Print(control.Removed{Removed: address}, cli.Line("automatic reply disabled for %s", address))
}
