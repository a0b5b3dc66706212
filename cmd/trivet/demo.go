package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"trivet/auth"
	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/sendmail"
	"trivet/internal/node/demodns"
	"trivet/node"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/storage"
)

// demoSettings returns settings with unprivileged loopback ports. The demo replaces a port that is
// in use with a free one.
func demoSettings() config.Settings {
	s := config.Default()
	s.Listen = config.ListenMap{
		config.ListenSMTP:        "127.0.0.1:2525",
		config.ListenSubmission:  "127.0.0.1:1587",
		config.ListenSubmissions: "127.0.0.1:1465",
		config.ListenIMAP:        "127.0.0.1:1143",
		config.ListenIMAPS:       "127.0.0.1:1993",
		config.ListenHTTP:        "127.0.0.1:8080",
		config.ListenHTTPS:       "127.0.0.1:8443",
		config.ListenSQL:         "127.0.0.1:5432",
	}

	s.LogLevel = "warn"
	s.Hostname = "mail." + config.DemoDomain
	s.Queue.Connections = 0 // a demo sends no mail to other hosts
	return s
}

func (c nodeCommands) demoCommand() *cobra.Command {
	cmd := cli.Command("demo",
		"Run a temporary server on loopback with accounts and sample mail",
		0, 0, nil)
	defaults := demoSettings()
	defaults.Resolver = demodns.Setting
	load := settingFlags(cmd, defaults, config.KeyNode)
	nodes := cmd.Flags().Int("nodes", 1, "number of nodes, each in its own process")
	withFirm := cmd.Flags().Bool("firm", false, "add a small firm's year of mail and orders, with a dashboard")
	cmd.Long += "\nWithout --data, the demo uses a temporary directory, and not the default one." +
		"\nWithout --resolver, it asks no outside DNS."

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := load("")
		if err != nil {
			return err
		}
		if *nodes < 1 || *nodes > maxDemoNodes {
			return cli.UsageOf(cmd, fmt.Errorf("--nodes must be from 1 to %d", maxDemoNodes))
		}
		if *withFirm && *nodes > 1 {
			return cli.UsageOf(cmd, errors.New("--firm needs a single node; leave out --nodes"))
		}

		keep := cmd.Flags().Changed("data")
		if !keep {
			dir, err := os.MkdirTemp("", "trivet-demo-")
			if err != nil {
				return err
			}
			defer os.RemoveAll(dir)
			defer os.RemoveAll(string(sendmail.MaildropOf(dir)))
			c.Dir = datadir.Dir(dir)
		}

		if *nodes > 1 {
			return c.demoCluster(cmd.Context(), s, keep, *nodes)
		}
		return c.demo(cmd.Context(), s, keep, !cmd.Flags().Changed(config.KeyListen), *withFirm)
	}
	return cmd
}

// demoAccount is a sample account of the demo.
type demoAccount struct {
	Address  string `json:"address"`
	Name     string `json:"name"`
	Password string `json:"password"`
}

// demoInfo is the JSON output of `trivet demo`, printed when the demo is ready.
type demoInfo struct {
	Listen   map[string]string `json:"listen"`
	Domain   string            `json:"domain"`
	Accounts []demoAccount     `json:"accounts"`
	Messages int               `json:"messages"` // sample mail delivered
	Data     string            `json:"data"`
	Kept     bool              `json:"kept"` // whether the data directory is kept on exit
	// file of the self-signed certificate, for clients to trust
	Trust string      `json:"certificate"`
	PID   int         `json:"pid"`
	Try   []string    `json:"try"`             // commands to copy
	Nodes []*demoNode `json:"nodes,omitempty"` // when there are several

	hasFirm bool
}

func demoAccounts() []demoAccount {
	return []demoAccount{
		{Address: "ann@" + config.DemoDomain, Name: "Ann Ødegård", Password: auth.NewPassword()},
		{Address: "bob@" + config.DemoDomain, Name: "Bob Tanaka", Password: auth.NewPassword()},
	}
}

// demo sets up and serves a single node with sample data until ctx ends. fallback allows free ports in
// place of busy ones. keep only tells the user whether the directory stays.
func (c nodeCommands) demo(ctx context.Context, s config.Settings, keep, fallback, withFirm bool) error {
	accounts := demoAccounts()
	if err := c.prepareDemo(ctx, &s, accounts[0]); err != nil {
		return err
	}

	log := config.NewLogger(c.Err, s)
	return c.serve(ctx, node.Options{Settings: s, Log: log, AnyPort: fallback}, func(n *node.Node) error {
		if err := addDemoAccount(ctx, n, accounts[1]); err != nil {
			return err
		}

		recipients := accounts
		if withFirm {
			recipients = accounts[1:] // the firm fills its owner's mailbox
		}
		messages, err := deliverSamples(ctx, loopbackFor(n.Listeners[config.ListenSMTP]), recipients...)
		if err != nil {
			return err
		}
		if err := c.makeDemoDatabase(ctx, accounts[0]); err != nil {
			return err
		}
		if err := c.challengeSenders(ctx, s, accounts[1]); err != nil {
			return err
		}

		if withFirm {
			more, err := makeFirm(ctx, n, accounts[0].Address)
			if err != nil {
				return fmt.Errorf("add the firm: %w", err)
			}
			messages += more
		}

		trust, err := n.SaveSelfSigned(ctx)
		if err != nil {
			return err
		}

		d := demoInfo{
			Listen:   n.Listeners.Addresses(),
			Domain:   config.DemoDomain,
			Accounts: accounts,
			Messages: messages,
			Data:     string(c.Dir),
			Kept:     keep,
			Trust:    trust,
			PID:      os.Getpid(),
			hasFirm:  withFirm,
		}

		d.Try = d.commands(c.Dir)
		return c.printDemo(d)
	})
}

// prepareDemo sets up the data directory as `trivet setup` does.
func (c nodeCommands) prepareDemo(
	ctx context.Context, s *config.Settings, admin demoAccount,
) error {
	verifier, err := auth.NewVerifier(admin.Password)
	if err != nil {
		return err
	}

	unlock, err := c.Dir.LockEmpty()
	if err != nil {
		return err
	}
	defer unlock()

	s.Node = config.NewNodeID()
	err = node.SetUp(ctx, c.Dir, node.FirstAdmin{
		NewAccount: storage.NewAccount{
			Address:  admin.Address,
			Name:     admin.Name,
			Admin:    true,
			Verifier: verifier,
		},
	}, config.DemoDomain, "", *s)
	return err
}

func addDemoAccount(ctx context.Context, n *node.Node, a demoAccount) error {
	verifier, err := auth.NewVerifier(a.Password)
	if err != nil {
		return err
	}

	_, err = n.Store.CreateAccount(ctx, storage.NewAccount{
		Address:  a.Address,
		Name:     a.Name,
		Verifier: verifier,
	})
	return err
}
