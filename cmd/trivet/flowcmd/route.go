package flowcmd

import (
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/node/control"
	"trivet/node/outbound"
	"trivet/storage"
)

// smarthostPort is the default port of a smarthost (RFC 6409).
const smarthostPort = 587

func (c flowCommands) routeCommand() *cobra.Command {
	route := cli.Group("route", "Smarthosts: where mail goes instead of the domain's MX")
	route.AddCommand(c.routeSetCommand(),
		cli.DeclaredAs[control.Nothing](c.Invocation, "route.list", "list",
			"List the routes", printRoutes),
		cli.DeclaredAs[oldRoute](c.Invocation, "route.remove", "remove DOMAIN",
			"Remove a route", cli.PrintRemoved))
	return route
}

func (c flowCommands) routeSetCommand() *cobra.Command {
	cmd := cli.Command("set DOMAIN HOST[:PORT]",
		"Send mail for a domain, or for * all others, through a relay (smarthost)", 2, 2, nil)
	sender := cmd.Flags().Bool("sender", false,
		"route mail from the domain instead; a route for the destination takes precedence")
	user := cmd.Flags().String("user", "", "log in there as this user, with --password-stdin")
	secure := cmd.Flags().String("tls", "verify",
		"verify: require a valid certificate; starttls: accept any certificate; none")
	fromStdin := cmd.Flags().Bool("password-stdin", false, "read the password from standard input")
	cli.ExplainInitialDefaults(cmd)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in := outbound.NewRoute{
			QueueRoute: storage.QueueRoute{
				Domain: args[0],
				Host:   args[1],
				Port:   smarthostPort,
				TLS:    *secure,
				User:   *user,
				Sender: *sender,
			},
		}
		if host, port, err := net.SplitHostPort(args[1]); err == nil {
			n, err := strconv.ParseUint(port, 10, 16)
			if err != nil || n == 0 {
				return cli.UsageOf(cmd, fmt.Errorf("invalid port %q", port))
			}
			in.Host, in.Port = host, uint16(n)
		}
		if (*user != "") != *fromStdin {
			return cli.UsageOf(cmd, fmt.Errorf("--user and --password-stdin must be given together"))
		}
		if *fromStdin {
			var err error
			if in.Password, err = cli.ReadPassword(c.In); err != nil {
				return err
			}
		}
		if err := c.inheritRoute(cmd, &in.QueueRoute, in.Host != args[1]); err != nil {
			return err
		}
		return cli.Call(c.Invocation, cmd, "route.set", in, func(w io.Writer, out storage.QueueRoute) {
			fmt.Fprintf(w, "mail %s %s goes to %s, port %d\n", routeDirection(out.Sender),
				out.Domain, out.Host, out.Port)
		})
	}
	return cmd
}

// inheritRoute fills in the settings that the command line omits from the existing route, if that
// route has the same host.
func (c flowCommands) inheritRoute(cmd *cobra.Command, r *storage.QueueRoute, hasPort bool) error {
	var routes []storage.QueueRoute
	err := c.Ask(cmd.Context(), "route.list", control.Nothing{}, &routes)
	for _, before := range routes {
		if before.Sender == r.Sender && strings.EqualFold(before.Domain, r.Domain) &&
			strings.EqualFold(before.Host, r.Host) {
			cli.Inherit(cmd, "tls", &r.TLS, before.TLS)
			cli.Inherit(cmd, "user", &r.User, before.User)
			if !hasPort {
				r.Port = before.Port
			}
		}
	}
	return err
}

func routeDirection(sender bool) string {
	if sender {
		return "from"
	}
	return "for"
}

func printRoutes(w io.Writer, routes []storage.QueueRoute) {
	for _, r := range routes {
		fmt.Fprintf(w, "%s\t%s\t%s:%d\t%s\t%s\n", routeDirection(r.Sender), r.Domain, r.Host,
			r.Port, r.TLS, r.User)
	}
}

type oldRoute struct {
	Name   string `json:"name" cli:"verbatim"`
	Sender bool   `json:"sender" help:"remove the route for mail from the domain"`
}
