package spamcmd

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"trivet/cmd/trivet/cli"
	"trivet/dns"
	"trivet/node/antispam"
	"trivet/node/config"
	"trivet/smtp"
	"trivet/spam"
	"trivet/spf"
)

func (c spamCommands) checkCommand() *cobra.Command {
	cmd := cli.Group("check", "Check SPF for an address, or SPF, DKIM, DMARC, "+
		"ARC and spam of a message; needs no running node")
	cmd.AddCommand(c.checkSPFCommand(), c.checkMessageCommand())
	return cmd
}

// origin holds the flags that describe the SMTP transaction of a checked message.
type origin struct {
	ip, from, helo string
	settings       config.Settings
}

func (s *origin) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&s.ip, "ip", "", "address of the client")
	flags.StringVar(&s.from, "mail-from", "", "sender address in MAIL FROM; empty: none")
	flags.StringVar(&s.helo, "helo", "", "the client's name in EHLO")
	for _, k := range s.settings.Keys() {
		if k.Name == "resolver" {
			flags.Var(k.Value, k.Name, k.Usage)
		}
	}
}

// address parses --ip. It returns the zero address if the flag was not given.
func (s *origin) address() (netip.Addr, error) {
	if s.ip == "" {
		return netip.Addr{}, nil
	}
	ip, err := netip.ParseAddr(s.ip)
	if err != nil {
		return ip, config.Usagef("--ip: %w", err)
	}
	return ip.Unmap(), nil
}

// open returns the DNS resolver and a context that limits the time for lookups.
func (s *origin) open(
	ctx context.Context,
) (*dns.Resolver, context.Context, context.CancelFunc, error) {
	resolver, err := s.settings.NewResolver()
	ctx, cancel := context.WithTimeout(ctx, antispam.CheckTimeout)
	return resolver, ctx, cancel, err
}

func (c spamCommands) spamCheckCommand() *cobra.Command {
	cmd := cli.Command("check FILE",
		"Show the spam verdict on a message, with reasons; - is standard input", 1, 1, nil)
	account := cmd.Flags().String("account", "",
		"address of the receiving account; default: an account with no training")
	var from origin
	flags := cmd.Flags()
	flags.StringVar(&from.ip, "ip", "", "address of the client")
	flags.StringVar(&from.from, "mail-from", "", "sender address in MAIL FROM; empty: none")
	flags.StringVar(&from.helo, "helo", "", "the client's name in EHLO")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if _, err := from.address(); err != nil {
			return err
		}
		var raw bytes.Buffer
		if err := c.copyFile(&raw, args[0]); err != nil {
			return err
		}
		v, err := c.askSpam(cmd.Context(), *account, raw.Bytes(), from)
		if err != nil {
			return err
		}
		return c.Print(v, func(w io.Writer) { verdictText(w, v) })
	}
	return cmd
}

// askSpam asks the running node for a verdict.
func (c spamCommands) askSpam(
	ctx context.Context, account string, raw []byte, from origin,
) (spam.Verdict, error) {
	in := antispam.CheckRequest{
		Address: account,
		Octets:  raw[:min(len(raw), antispam.MaxChecked)],
		IP:      from.ip,
		From:    from.from,
		Helo:    from.helo,
	}
	var v spam.Verdict
	err := c.Ask(ctx, "spam.check", in, &v)
	return v, err
}

// verdictText prints a verdict and its reasons.
func verdictText(w io.Writer, v spam.Verdict) {
	fmt.Fprintf(w, "spam=%s probability=%.3f points=%.1f; to Junk from %.3f\n", v.Action,
		v.Probability, v.Points, v.Threshold)
	if len(v.Reasons) == 0 {
		fmt.Fprintln(w, "neutral: nothing speaks for or against it, or nothing was learned yet "+
			"(see 'trivet spam learn')")
	}
	for _, r := range v.Reasons {
		fmt.Fprintf(w, "  %+.1f\t%s\t%s\n", r.Points, r.Name, r.Text)
	}
}

func (c spamCommands) checkMessageCommand() *cobra.Command {
	cmd := cli.Command("message FILE",
		"Check SPF, DKIM, ARC and DMARC of a message; - is standard input", 1, 1, nil)
	var from origin
	from.addFlags(cmd.Flags())
	account := cmd.Flags().String("account", "",
		"also run this account's spam filter; needs the running node")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ip, err := from.address()
		if err != nil {
			return err
		}
		resolver, ctx, cancel, err := from.open(cmd.Context())
		defer cancel()
		if err != nil {
			return err
		}
		evidence := smtp.NewEvidence()
		var raw bytes.Buffer
		if err := c.copyFile(io.MultiWriter(evidence, &raw), args[0]); err != nil {
			return err
		}
		found := evidence.Examine(ctx, resolver,
			smtp.Origin{IP: ip, Helo: from.helo, MailFrom: from.from}, time.Now())
		result := antispam.NewMessageResult(found)
		if v, err := c.askSpam(cmd.Context(), *account, raw.Bytes(), from); err == nil {
			result.Spam = &v
		} else if *account != "" {
			return err
		}
		return c.Print(result, func(w io.Writer) {
			for _, r := range found.Results() {
				fmt.Fprintln(w, strings.ReplaceAll(r, "\t", " "))
			}
			if result.Spam != nil {
				verdictText(w, *result.Spam)
			}
		})
	}
	return cmd
}

// copyFile copies the named file, or standard input for "-", to w.
func (c spamCommands) copyFile(w io.Writer, name string) error {
	in := c.In
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return fmt.Errorf("read message: %w", err)
		}
		defer file.Close()
		in = file
	}
	if _, err := io.Copy(w, in); err != nil {
		return fmt.Errorf("read message: %w", err)
	}
	return nil
}

func (c spamCommands) checkSPFCommand() *cobra.Command {
	cmd := cli.Command("spf", "Check whether a host may send for a domain (RFC 7208)", 0, 0, nil)
	var from origin
	from.addFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ip, err := from.address()
		if err != nil {
			return err
		}
		if !ip.IsValid() || from.from == "" && from.helo == "" {
			return cli.UsageOf(cmd,
				fmt.Errorf("give --ip and at least one of --mail-from and --helo"))
		}
		resolver, ctx, cancel, err := from.open(cmd.Context())
		defer cancel()
		if err != nil {
			return err
		}
		v := spf.Check(ctx, resolver, spf.Query{
			IP:       ip,
			Helo:     from.helo,
			MailFrom: from.from,
			Now:      time.Now(),
		})
		return c.Print(antispam.NewSPFResult(v), func(w io.Writer) {
			fmt.Fprintf(w, "%s\t%s\n", v.Result, v.Reason)
			if v.Explanation != "" {
				fmt.Fprintf(w, "\tthe domain's explanation: %s\n", v.Explanation)
			}
		})
	}
	return cmd
}
