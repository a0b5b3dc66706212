package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/base/printable"
	"trivet/internal/base/textutil"
	"trivet/internal/node/singlestack"
	"trivet/node"
	"trivet/node/config"
	"trivet/storage"
	"trivet/web"
)

func (c nodeCommands) setupCommand() *cobra.Command {
	cmd := cli.Command("setup ADMIN@DOMAIN",
		"Set up the first node, with a domain and an administrator, in an empty directory", 1, 1,
		nil)
	fromStdin := cli.PasswordFlag(cmd)
	service := cmd.Flags().String("service-name", "",
		"host `name` under which clients reach any node; default: each node's own")
	load := newNodeFlags(cmd, config.Default())

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		admin, err := cli.NewAddressArgument(args[0])
		if err != nil {
			return err
		}

		s, err := load()
		if err != nil {
			return err
		}

		*service, err = canonicalServiceName(*service)
		if err != nil {
			return err
		}

		made, err := c.setup(cmd.Context(), admin, *service, s, *fromStdin)
		if err != nil {
			return err
		}

		for _, f := range singlestack.WithoutDNS(config.PublicAddresses()) {
			fmt.Fprintf(c.Err, "warning: %s; %s\n", f.Found, f.Advice)
		}

		atTerminal := isTerminal(printable.Unwrap(c.Out))
		return c.Print(made, func(w io.Writer) { made.text(w, c.Dir.Flag(), atTerminal) })
	}
	return cmd
}

// newNodeFlags is settingFlags for a command that creates a node.
func newNodeFlags(cmd *cobra.Command, defaults config.Settings) func() (config.Settings, error) {
	load := settingFlags(cmd, withSieve(defaults))

	return func() (config.Settings, error) { return load("") }
}

// withSieve adds the listener for ManageSieve, which a new node gets. It is not among the defaults
// of serve, because an upgrade must not open a port that another program may have.
func withSieve(defaults config.Settings) config.Settings {
	defaults.Listen[config.ListenSieve] = ":4190"
	return defaults
}

// installation is the JSON output of `trivet setup`.
type installation struct {
	Data     string `json:"data"`
	Node     string `json:"node"`
	Hostname string `json:"hostname"`
	Service  string `json:"service_name,omitempty"`
	Domain   string `json:"domain"`
	Address  string `json:"address"`            // of the administrator
	Password string `json:"password,omitempty"` // only if it was generated
	// URL is the single-use link to the setup wizard, or empty without an HTTPS listener.
	URL      string `json:"url,omitempty"`
	LocalURL string `json:"local_url,omitempty"` // the same link, over loopback
}

// text has the password in line 2, where scripts read it. At a terminal it comes last, so that it stays in sight.
func (i installation) text(w io.Writer, dataFlag string, atTerminal bool) {
	fmt.Fprintf(w, "%s is set up for %s; its administrator is %s\n", i.Data, i.Domain, i.Address)
	if !atTerminal {
		i.printPassword(w, "")
	}

	fmt.Fprintf(w, "\n%s\n", thenStart(dataFlag))
	fmt.Fprintf(w, "\nOnce it runs:\n\n")
	fmt.Fprintf(w, "  trivet domain dns %s%s\tthe DNS records to publish\n", i.Domain, dataFlag)
	fmt.Fprintf(w, "  trivet domain check %s%s\tcheck them\n", i.Domain, dataFlag)
	fmt.Fprintf(w, "  trivet certificate acme --agree%s\tcertificates from Let's Encrypt\n", dataFlag)
	fmt.Fprintf(w, "  trivet doctor%s\tcheck that mail can be sent and received\n", dataFlag)

	i.printLinks(w)
	if atTerminal {
		i.printPassword(w, "\n")
	}
}

func (i installation) printPassword(w io.Writer, before string) {
	if i.Password != "" {
		fmt.Fprintf(w, "%spassword (shown only now): %s\n", before, i.Password)
	}
}

// thenStart advises to start a node. One that needs no --data is usually that of a service or a container.
func thenStart(dataFlag string) string {
	if dataFlag == "" {
		return "Then start the service, or run: trivet serve"
	}
	return "Then run: trivet serve" + dataFlag
}

// printLinks prints the wizard's links below an introduction, or nothing if there are none.
func (i installation) printLinks(w io.Writer) {
	if i.URL != "" || i.LocalURL != "" {
		fmt.Fprint(w, "\nOr finish the setup in a browser, within a day. The link works once,\n"+
			"and the browser warns until there is a certificate:\n\n")
	}

	for _, url := range []string{i.URL, i.LocalURL} {
		if url != "" {
			fmt.Fprintf(w, "  %s\n", url)
		}
	}
}

// setup creates the first node in the empty data directory.
func (c nodeCommands) setup(
	ctx context.Context, admin, service string, s config.Settings, fromStdin bool,
) (installation, error) {
	unlock, err := c.Dir.LockEmpty()
	if err != nil {
		return installation{}, err
	}
	defer unlock()

	verifier, password, err := c.ChoosePassword(admin, fromStdin)
	if err != nil {
		return installation{}, err
	}

	domain := textutil.DomainOf(admin)
	if s.Node == "" {
		s.Node = config.NewNodeID()
	}
	if s.Hostname == "" {
		s.Hostname = config.Text("mail." + domain)
	}

	token, hash := web.NewSetupToken()
	first := node.FirstAdmin{
		NewAccount: storage.NewAccount{Address: admin, Admin: true, Verifier: verifier},
		Token:      hash,
	}

	if err := node.SetUp(ctx, c.Dir, first, domain, service, s); err != nil {
		return installation{}, fmt.Errorf("set up %s: %w", c.Dir, err)
	}

	made := installation{
		Data:     string(c.Dir),
		Node:     string(s.Node),
		Hostname: string(s.Hostname),
		Service:  service,
		Domain:   domain,
		Address:  admin,
		Password: password,
	}

	made.URL, made.LocalURL = firstRunURLs(s, cmp.Or(service, made.Hostname), token)
	return made, nil
}

// firstRunURLs returns the setup wizard's links for a token: one with the given host name and one
// on loopback. A link is empty if the node has no listener for it.
func firstRunURLs(s config.Settings, host, token string) (public, local string) {
	if _, port, err := net.SplitHostPort(s.Listen[config.ListenHTTPS]); err == nil {
		if port != "443" && port != "https" {
			host = net.JoinHostPort(host, port)
		}
		public = "https://" + host + web.SetupPath(token)
	}

	if address, port, err := net.SplitHostPort(s.Listen[config.ListenHTTP]); err == nil {
		if ip := net.ParseIP(address); address == "" || ip.IsUnspecified() {
			address = "127.0.0.1"
		}
		local = "http://" + net.JoinHostPort(address, port) + web.SetupPath(token)
		if ip := net.ParseIP(address); address != "localhost" && !ip.IsLoopback() {
			local = ""
		}
	}
	return public, local
}
