package flowcmd

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/outbound"
	"trivet/storage"
)

// flowCommands are the commands for the flow of mail: the queue, routes, senders, bans and reports.
type flowCommands struct{ *cli.Invocation }

func (c flowCommands) queueCommand() *cobra.Command {
	queue := cli.Group("queue", "Mail that waits to be sent to other systems")
	queue.AddCommand(
		c.queueListCommand(),
		cli.DeclaredAs[control.Named](c.Invocation, "queue.show", "show ID",
			"Show a message of the queue and the status of each recipient", printQueued),
		c.queueChangeCommand(storage.QueueRetry, "retry", "Retry delivery now, also to recipients on hold"),
		c.queueChangeCommand(storage.QueueHold, "hold",
			"Suspend delivery to recipients until 'queue retry'"),
		c.queueDropCommand(),
	)
	return queue
}

// queueFilterFlags adds the flags that select recipients. After parsing, the returned function
// yields the filter and reports whether any of the flags was given.
func queueFilterFlags(cmd *cobra.Command) func() (storage.QueueFilter, bool, error) {
	var f storage.QueueFilter
	var state string
	flags := cmd.Flags()
	flags.StringVar(&f.Domain, "domain", "", "recipients at this domain")
	flags.StringVar(&f.Sender, "from", "", "messages from this address")
	flags.StringVar(&f.Address, "to", "", "this recipient")
	flags.StringVar(&state, "state", "", "recipients that are due, leased, held, sent or failed")
	flags.BoolVar(&f.MaybeDuplicate, "maybe-duplicate", false,
		"recipients who may have got the message twice")
	return func() (storage.QueueFilter, bool, error) {
		if state != "" {
			f.State = new(storage.QueueState)
			if err := f.State.UnmarshalText([]byte(state)); err != nil {
				return f, true, config.Usagef("%w", err)
			}
		}
		if f.Domain != "" {
			domain, err := storage.CanonicalDomain(f.Domain)
			if err != nil {
				return f, true, config.Usagef("%w", err)
			}
			f.Domain = domain
		}
		given := f.Domain != "" || f.Sender != "" || f.Address != "" || f.State != nil ||
			f.MaybeDuplicate
		return f, given, nil
	}
}

func (c flowCommands) queueChangeCommand(
	change storage.QueueChange, verb, short string,
) *cobra.Command {
	cmd := cli.Command(verb+" [ID...]", short, 0, cli.Unlimited, nil)
	filter := queueFilterFlags(cmd)
	all := cmd.Flags().Bool("all", false, "all recipients in the queue")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return c.changeQueue(cmd, change, args, filter, *all)
	}
	return cmd
}

func (c flowCommands) changeQueue(
	cmd *cobra.Command, change storage.QueueChange, ids []string,
	filter func() (storage.QueueFilter, bool, error), all bool,
) error {
	f, given, err := filter()
	if err != nil {
		return err
	}
	in := outbound.QueueChange{Change: change, IDs: ids}
	switch {
	case len(ids) > 0 && (given || all), given && all:
		return cli.UsageOf(cmd, fmt.Errorf("give only one of: IDs, filter flags, --all"))
	case given || all:
		in.Filter = &f
	case len(ids) == 0:
		return cli.UsageOf(cmd, fmt.Errorf("no recipients selected; give IDs, filter flags or --all"))
	}
	var out outbound.QueueChanged
	// No timeout: the change may affect very many recipients.
	if err := control.NewClient(c.Dir).Do(cmd.Context(), "queue.change", in, &out); err != nil {
		return err
	}
	noun := "recipients"
	if out.Recipients == 1 {
		noun = "recipient"
	}
	return c.Print(out, cli.Line("%s %d %s", queueChangeVerbs[change], out.Recipients, noun))
}

// QueueTable writes recipients as a table.
func QueueTable(w io.Writer, now time.Time, entries []storage.QueueEntry) {
	fmt.Fprintln(w, "ID\tMESSAGE\tSTATE\tAGE\tTRIES\tNEXT\tFROM\tTO\tLAST REPLY")
	for _, e := range entries {
		next := "-"
		if e.State == storage.StateDue {
			next = shortDuration(e.Next.Sub(now))
		}
		state := e.State.String()
		if e.MaybeDuplicate {
			state += " (maybe twice)"
		}
		fmt.Fprintf(w, "%d\t%d\t%s\t%s\t%d\t%s\t<%s>\t<%s>\t%s\n", e.ID, e.QueueID, state,
			shortDuration(now.Sub(e.Message.Created)), e.Attempts, next, e.Message.Sender,
			e.Address, e.Reply)
	}
}

// shortDuration formats d rounded to seconds, minutes or days, depending on its size.
func shortDuration(d time.Duration) string {
	switch {
	case d <= 0:
		return "now"
	case d < time.Minute:
		return d.Round(time.Second).String()
	case d < 48*time.Hour:
		return d.Round(time.Minute).String()
	}
	return fmt.Sprintf("%dd", int(d.Hours()/24))
}

// defaultQueuePage is how many recipients 'queue list' prints.
const defaultQueuePage = 100

func (c flowCommands) queueListCommand() *cobra.Command {
	cmd := cli.Command("list", "List the recipients in the queue", 0, 0, nil)
	filter := queueFilterFlags(cmd)
	limit := cmd.Flags().Int("limit", defaultQueuePage,
		fmt.Sprintf("maximum number of rows, up to %d", storage.MaxQueuePage))
	after := cmd.Flags().Int64("after", 0, "start after this ID, for the next page")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		f, _, err := filter()
		if err != nil {
			return err
		}
		if *limit < 1 || *limit > storage.MaxQueuePage {
			return cli.UsageOf(cmd, fmt.Errorf("--limit must be from 1 to %d", storage.MaxQueuePage))
		}
		f.Limit, f.After = *limit, *after
		return cli.Call(c.Invocation, cmd, "queue.list", f, queueText)
	}
	return cmd
}

func queueText(w io.Writer, l outbound.QueueList) {
	if len(l.Recipients) > 0 {
		QueueTable(w, time.Now(), l.Recipients)
	}
	t := l.Totals
	fmt.Fprintf(w, "%d due, %d being tried, %d on hold, %d reports to send, %d maybe sent twice\n",
		t.Due, t.Leased, t.Held, t.Reports, t.MaybeDuplicate)
	if l.Next != 0 {
		fmt.Fprintf(w, "there are more: --after %d\n", l.Next)
	}
}

func (c flowCommands) queueDropCommand() *cobra.Command {
	cmd := cli.Command("remove [ID...]", "Remove recipients from the queue, and notify the sender", 0,
		cli.Unlimited, nil)
	filter := queueFilterFlags(cmd)
	all := cmd.Flags().Bool("all", false, "all recipients in the queue")
	silent := cmd.Flags().Bool("silent", false, "do not tell the sender")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		change := storage.QueueDrop
		if *silent {
			change = storage.QueueErase
		}
		return c.changeQueue(cmd, change, args, filter, *all)
	}
	return cmd
}

func printQueued(w io.Writer, out outbound.QueueShown) {
	m := out.Message
	fmt.Fprintf(w, "message\t%d\ntrace\t%s\nfrom\t<%s>\nsize\t%d bytes\nreceived\t%s\n"+
		"pending\t%d recipients\n\n", m.ID, m.TraceID, m.Sender, m.Size,
		m.Created.Format(time.RFC3339), m.Pending)
	QueueTable(w, time.Now(), out.Recipients)
}

// queueChangeVerbs holds the verb with which the result of each change is reported.
var queueChangeVerbs = map[storage.QueueChange]string{
	storage.QueueRetry: "retrying",
	storage.QueueHold:  "held",
	storage.QueueDrop:  "dropped",
	storage.QueueErase: "dropped",
}
