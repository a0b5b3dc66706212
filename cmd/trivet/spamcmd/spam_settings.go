package spamcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/base/partial"
	"trivet/node/antispam"
	"trivet/node/config"
	"trivet/node/control"
	senders "trivet/spam/sender"
)

// spamSenderCommands returns the commands for filtering by sender, such as block lists, greylisting
// and challenges.
func (c spamCommands) spamSenderCommands() []*cobra.Command {
	dnsbl := cli.Group("dnsbl", "DNS blocklists (DNSBL); none is used by default")
	dnsbl.AddCommand(
		c.dnsblAddCommand(),
		cli.Command("list", "List the DNS blocklists in use", 0, 0, c.dnsblList),
		cli.Command("remove ZONE", "Remove a DNS blocklist", 1, 1, c.dnsblRemove),
		cli.Command("check ZONE", "Test a DNS blocklist from this host", 1, 1, c.dnsblCheck),
	)
	return []*cobra.Command{
		dnsbl,
		c.signsCommand(),
		c.spamSettingsCommand(),
		cli.DeclaredAs[rowLimit](c.Invocation, "spam.greylist", "greylist",
			"List greylisted senders, the latest first", printGreylist),
		c.reputationCommand(),
		cli.Paged(c.challengeCommand()),
		c.keptCommand(),
		c.digestCommand(),
	}
}

// networksFlag is a list of networks.
type networksFlag struct{ list []netip.Prefix }

func (f *networksFlag) Set(s string) (err error) {
	f.list, err = senders.ParseNetworks(s)
	return err
}
func (f *networksFlag) String() string { return "" }
func (*networksFlag) Type() string     { return "NETWORKS" }

func (c spamCommands) spamSettingsCommand() *cobra.Command {
	cmd := cli.Command("settings", "Show or set greylisting, rate limits and scanners", 0, 0, nil)
	flags := cmd.Flags()
	var grey, holdJunk, requireScan config.Toggle
	var delay, window, keep, copies config.Duration
	var good, local networksFlag
	flags.Var(&grey, "greylist", "greylist suspicious first contacts: on or off; at first on")
	flags.Var(&delay, "greylist-delay", "time after which a retry is accepted")
	flags.Var(&window, "greylist-window", "time within which the retry must come")
	flags.Var(&keep, "greylist-keep", "how long a successful retry is remembered")
	flags.Var(&good, "greylist-good",
		"comma-separated networks that are never greylisted, or none")
	flags.Var(&local, "local",
		"networks whose hosts need no public DNS names, or none")
	rate := flags.Int("rate", 0,
		"messages per 10 minutes at which a network's spam score rises; 0: never")
	clamd := flags.String("clamd", "",
		"where clamd of ClamAV listens: the path of a socket, or HOST:PORT; none")
	rspamd := flags.String("rspamd", "", "where rspamd listens: http://HOST:PORT; none")
	from := flags.Float64("challenge-from", 0,
		"probability from which senders are challenged, 0 to 1")
	flags.Var(&copies, "challenge-keep", "how long a challenged message waits for its sender's answer")
	flags.Var(&holdJunk, "hold-junk", "hold junk back from forwards, aliases and groups: on or off")
	flags.Var(&requireScan, "require-scan", "defer users' mail while clamd fails: on or off")
	cli.HideDefaults(cmd, "hold-junk", "require-scan")
	cli.HideDefaults(cmd, "greylist", "greylist-delay", "greylist-window", "greylist-keep", "challenge-keep")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var in antispam.SettingsChange
		given := flags.Changed
		time := func(name string, d *config.Duration, to **senders.Duration) {
			if given(name) {
				*to = (*senders.Duration)(d)
			}
		}
		time("greylist-delay", &delay, &in.Delay)
		time("greylist-window", &window, &in.Window)
		time("greylist-keep", &keep, &in.Keep)
		time("challenge-keep", &copies, &in.ChallengeKeep)
		if given("greylist") {
			in.Greylist = (*bool)(&grey)
		}
		if given("hold-junk") {
			in.HoldJunk = (*bool)(&holdJunk)
		}
		if given("require-scan") {
			in.RequireScan = (*bool)(&requireScan)
		}
		if given("greylist-good") {
			in.Good = &good.list
		}
		if given("local") {
			in.Local = &local.list
		}
		if given("rate") {
			in.Rate = rate
		}
		if given("challenge-from") {
			in.ChallengeFrom = from
		}
		for name, f := range map[string]struct{ from, to **string }{
			"clamd":  {&clamd, &in.Clamd},
			"rspamd": {&rspamd, &in.Rspamd},
		} {
			if given(name) {
				if **f.from == "none" {
					**f.from = ""
				}
				*f.to = *f.from
			}
		}
		return cli.Call(c.Invocation, cmd, "spam.settings", in, printSpamSettings)
	}
	return cmd
}

func printSpamSettings(w io.Writer, s senders.Settings) {
	list := func(networks []netip.Prefix) string {
		if len(networks) == 0 {
			return "none"
		}
		var words []string
		for _, n := range networks {
			words = append(words, n.String())
		}
		return strings.Join(words, ",")
	}
	grey := config.Toggle(!s.Greylist.Off)
	for _, line := range [][2]string{
		{"greylist", grey.String()},
		{"greylist-delay", s.Greylist.Delay.String()},
		{"greylist-window", s.Greylist.Window.String()},
		{"greylist-keep", s.Greylist.Keep.String()},
		{"greylist-good", list(s.Greylist.Good)},
		{"local", list(s.Local)},
		{"rate", strconv.Itoa(s.Rate)},
		{"clamd", cmp.Or(s.Clamd, "none")},
		{"rspamd", cmp.Or(s.Rspamd, "none")},
		{"challenge-from", fmt.Sprint(s.Challenge.From)},
		{"challenge-keep", s.Challenge.Keep.String()},
		{"hold-junk", (*config.Toggle)(&s.HoldJunk).String()},
		{"require-scan", (*config.Toggle)(&s.RequireScan).String()},
	} {
		fmt.Fprintf(w, "%s\t%s\n", line[0], line[1])
	}
	printLists(w, s.Lists)
}

func printLists(w io.Writer, lists []senders.List) {
	for _, l := range lists {
		codes := ""
		for _, code := range slices.Sorted(maps.Keys(l.Codes)) {
			codes += fmt.Sprintf(" %s=%g", code, l.Codes[code])
		}
		if l.Label != "" {
			codes += "\tshown as " + l.Label
		}
		fmt.Fprintf(w, "list %s\t%s\t%g points%s\n", l.Zone, l.Kind, l.Points, codes)
	}
}

func (c spamCommands) dnsblAddCommand() *cobra.Command {
	cmd := cli.Command("add ZONE", "Add a DNS blocklist, or change its points", 1, 1, nil)
	domains := cmd.Flags().Bool("domains", false,
		"it is a list of domains: the sender's, and those of links")
	points := cmd.Flags().Float64("points", senders.DefaultListPoints,
		"score of a listing, in log-odds")
	codes := cmd.Flags().StringSlice("code", nil,
		"score of a return code, as 127.0.0.2=4, or of a range, as 127.0.1.0/24=1")
	label := cmd.Flags().String("label", "", "its name in replies, headers and metrics; by default the zone without a key")
	cli.ExplainInitialDefaults(cmd)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		l := senders.List{
			Zone:   strings.ToLower(strings.Trim(args[0], ".")),
			Kind:   senders.ListAddresses,
			Points: *points,
			Label:  *label,
		}
		if *domains {
			l.Kind = senders.ListDomains
		}
		for _, text := range *codes {
			code, worth, found := strings.Cut(text, "=")
			p, err := strconv.ParseFloat(worth, 64)
			if !found || err != nil {
				return cli.UsageOf(cmd, fmt.Errorf("%q is not of the form 127.0.0.2=4", text))
			}
			if l.Codes == nil {
				l.Codes = map[string]float64{}
			}
			l.Codes[code] = p
		}

		var out senders.Settings
		operation := partial.Name("spam.settings", cmd.Flags())
		if err := c.Ask(cmd.Context(), operation, antispam.SettingsChange{AddList: &l}, &out); err != nil {
			return err
		}

		l = out.Lists[len(out.Lists)-1] // with the values that it has kept
		return c.Print(l, func(w io.Writer) { printLists(w, []senders.List{l}) })
	}
	return cmd
}

func (c spamCommands) dnsblList(cmd *cobra.Command, _ []string) error {
	var out senders.Settings
	if err := c.Ask(cmd.Context(), "spam.settings", antispam.SettingsChange{}, &out); err != nil {
		return err
	}
	return c.Print(out.Lists, func(w io.Writer) { printLists(w, out.Lists) })
}

func (c spamCommands) dnsblRemove(cmd *cobra.Command, args []string) error {
	var out senders.Settings
	zone := strings.ToLower(strings.Trim(args[0], "."))
	if err := c.Ask(cmd.Context(), "spam.settings", antispam.SettingsChange{RemoveList: zone},
		&out); err != nil {
		return err
	}
	return c.Print(control.Removed{Removed: zone}, cli.Line("removed DNS blocklist %s", zone))
}

func (c spamCommands) dnsblCheck(cmd *cobra.Command, args []string) error {
	var out antispam.ListChecked
	if err := c.Ask(cmd.Context(), "spam.dnsbl.check",
		control.Named{Name: strings.ToLower(strings.Trim(args[0], "."))}, &out); err != nil {
		return err
	}
	err := c.Print(out, func(w io.Writer) {
		if out.OK {
			fmt.Fprintf(w, "%s answers test queries correctly\n", out.Zone)
			return
		}
		fmt.Fprintf(w, "%s: %s\n", out.Zone, out.Problem)
	})
	if err == nil && !out.OK {
		err = errListFails
	}
	return err
}

// errListFails makes the command fail after the problem has been printed.
var errListFails = errors.New("the DNS blocklist failed the test queries")
