package flowcmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/node/reports"
	"trivet/storage"
)

func (c flowCommands) senderCommand() *cobra.Command {
	cmd := cli.Group("sender", "Exceptions to the DMARC policies of remote domains")
	cmd.AddCommand(
		cli.DeclaredAs[control.Nothing](c.Invocation, "sender.list", "list",
			"List the domains with an exception for DMARC or ARC", printSenders),
		cli.Command("set DOMAIN none|quarantine|reject|default",
			"Use this policy (DMARC) instead of what a domain publishes", 2, 2, c.senderPolicy),
		cli.Command("trust DOMAIN", "Trust a domain's ARC seals", 1, 1, c.senderTrust),
		cli.Command("distrust DOMAIN", "Stop trusting a domain's ARC seals", 1, 1,
			c.senderDistrust),
		cli.Command("remove DOMAIN", "Remove a domain's policy and trust", 1, 1, c.senderRemove),
	)
	return cmd
}

func printSenders(w io.Writer, policies []storage.SenderPolicy) {
	for _, p := range policies {
		fmt.Fprintln(w, senderText(p))
	}
}

// senderText formats a domain's DMARC policy override and ARC trust as a table row.
func senderText(p storage.SenderPolicy) string {
	policy, trust := "published policy", ""
	if p.Policy != "" {
		policy = "policy " + p.Policy
	}
	if p.Sealer {
		trust = "its ARC seals are trusted"
	}
	return p.Domain + "\t" + policy + "\t" + trust
}

func (c flowCommands) senderPolicy(cmd *cobra.Command, args []string) error {
	policy := args[1]
	switch policy {
	case "none", "quarantine", "reject":
	case "default":
		policy = ""
	default:
		return cli.UsageOf(cmd,
			fmt.Errorf("invalid policy %q; use none, quarantine, reject or default", policy))
	}
	return c.changeSender(cmd, reports.SenderChange{Domain: args[0], Policy: &policy})
}

func (c flowCommands) senderTrust(cmd *cobra.Command, args []string) error {
	trust := true
	return c.changeSender(cmd, reports.SenderChange{Domain: args[0], Sealer: &trust})
}

func (c flowCommands) senderDistrust(cmd *cobra.Command, args []string) error {
	trust := false
	return c.changeSender(cmd, reports.SenderChange{Domain: args[0], Sealer: &trust})
}

func (c flowCommands) senderRemove(cmd *cobra.Command, args []string) error {
	return c.changeSender(cmd, reports.SenderChange{Domain: args[0], Policy: new(""), Sealer: new(false)})
}

func (c flowCommands) changeSender(cmd *cobra.Command, in reports.SenderChange) error {
	return cli.Call(c.Invocation, cmd, "sender.set", in, func(w io.Writer, out storage.SenderPolicy) {
		fmt.Fprintln(w, senderText(out))
	})
}
