package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"trivet/node"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/node/outbound"
	"trivet/storage"
)

// runDevNode runs the temporary node of `trivet site dev`: a demo without sample data that sends no
// outgoing mail.
func (c nodeCommands) runDevNode(
	ctx context.Context, port uint16, accounts []string, work func() error,
) error {
	s := demoSettings()
	admin := demoAccounts()[0]
	s.Listen = config.ListenMap{config.ListenHTTP: fmt.Sprint("127.0.0.1:", port)}

	accounts = slices.Compact(slices.Sorted(slices.Values(append(accounts, admin.Address))))
	return c.temporaryNode(ctx, s, func(n *node.Node) error {
		for _, address := range accounts {
			err := ensureAccount(ctx, n, demoAccount{Address: address, Password: admin.Password})
			if err != nil {
				return err
			}
		}

		if err := c.announceDevNode(n, accounts, admin.Password); err != nil {
			return err
		}
		return work()
	})
}

// temporaryNode sets up and serves a node in a directory that it removes afterwards. Meanwhile the
// invocation's requests go to that node.
func (c nodeCommands) temporaryNode(ctx context.Context, s config.Settings, ready func(*node.Node) error) error {
	dir, err := os.MkdirTemp("", "trivet-dev-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	c.Dir = datadir.Dir(dir)
	if err := c.prepareDemo(ctx, &s, demoAccounts()[0]); err != nil {
		return err
	}
	return c.serve(ctx, node.Options{Settings: s, Log: config.NewLogger(c.Err, s), AnyPort: true}, ready)
}

// ensureAccount creates an account and its domain, unless they exist.
func ensureAccount(ctx context.Context, n *node.Node, a demoAccount) error {
	_, err := n.Store.CreateDomain(ctx, outbound.DomainPart(a.Address))
	if err == nil || storage.KindOf(err) == storage.KindExists {
		err = addDemoAccount(ctx, n, a)
	}
	if storage.KindOf(err) == storage.KindExists {
		return nil
	}
	return err
}

func (c nodeCommands) announceDevNode(n *node.Node, accounts []string, password string) error {
	_, port, _ := net.SplitHostPort(n.Listeners[config.ListenHTTP].Addr().String())
	webmail := "http://localhost:" + port + "/"
	facts := map[string]any{
		"webmail": webmail, "accounts": accounts, "password": password, "data": c.Dir,
	}

	return c.Print(facts, func(w io.Writer) {
		fmt.Fprintf(w, "Mail, database and traces: %s\nLog in as %s with the password %s\n",
			webmail, strings.Join(accounts, " or "), password)
		fmt.Fprintf(w, "Other commands take --data %s, which Ctrl-C removes.\n\n", c.Dir)
	})
}
