package sitecmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/format/textfile"
	"trivet/hosting/rules"
	"trivet/internal/base/partial"
	"trivet/node/control"
	"trivet/node/sites"
	"trivet/storage"
)

// setupFlags holds the flags that 'site add' and 'site configure' share.
type setupFlags struct {
	sites.Setup
	file         string
	proxy, allow []string
}

func (f *setupFlags) bind(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.Hosts, "host", nil,
		"a host `NAME` or *.DOMAIN; further names redirect to the first")
	cmd.Flags().StringVar(&f.file, "rules", "",
		"a `FILE` with rules like those of site.toml, for all deployments; it replaces the site's rules")
}

// bindKeepClosed adds the flag of the commands that change a site.
func (f *setupFlags) bindKeepClosed(cmd *cobra.Command) {
	f.KeepClosed = cmd.Flags().Bool("keep-closed", true, "keep the restrictions that new rules would drop, such as a login; =false opens")
}

// bindShortRules adds the flags that stand for one rule for all paths.
func (f *setupFlags) bindShortRules(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.proxy, "proxy", nil, "pass all requests to the program at this `URL`")
	cmd.Flags().StringSliceVar(&f.allow, "allow", nil,
		"`WHO` may see it after a login: ADDRESS, group:ADDRESS, domain:NAME or accounts")
}

var errRulesTwice = errors.New("--rules cannot be combined with --proxy or --allow; put them in the rules file")

func (f *setupFlags) read(name string) error {
	f.Name = name
	if f.file == "" {
		return nil
	}
	text, err := textfile.ReadFile(f.file)
	f.Rules = new(string(text))
	return err
}

// newSite is the result of 'site add'.
type newSite struct {
	storage.Site
	Warnings []string `json:"warnings,omitempty"`
}

func (c siteCommands) addCommand() *cobra.Command {
	var in setupFlags
	cmd := cli.Command("add NAME", "Add a site", 1, 1, nil)
	in.bind(cmd)
	in.bindShortRules(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Rules = new(rules.ForAll(in.proxy, in.allow))
		switch {
		case len(in.Hosts) == 0:
			return cli.UsageOf(cmd, errors.New("--host is missing"))
		case in.file != "" && *in.Rules != "":
			return cli.UsageOf(cmd, errRulesTwice)
		}
		if err := in.read(args[0]); err != nil {
			return err
		}

		var site newSite
		if err := c.Ask(cmd.Context(), "site.add", in.Setup, &site); err != nil {
			return err
		}

		defer c.warn(site.Warnings)
		return c.Print(site, func(w io.Writer) {
			fmt.Fprintf(w, "%s is added; point %s at this server in the DNS\n"+
				"unknown names do not show the webmail; see 'trivet site settings --help'\n",
				site.Name, strings.Join(site.Environments[0].Hosts, " and "))
		})
	}
	return cmd
}

func (c siteCommands) configureCommand() *cobra.Command {
	var in setupFlags
	cmd := cli.Command("configure NAME", "Replace a site's host names or rules", 1, 1, nil)
	in.bind(cmd)
	in.bindKeepClosed(cmd)
	cmd.Flags().StringVar(&in.Environment, "on", storage.Production,
		"the `ENVIRONMENT` of --host and --public")
	public := cmd.Flags().Bool("public", false, "open to all whom the rules admit; =false: only to those with a role")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("public") {
			in.Public = public
		}
		return c.configure(cmd, args[0], in)
	}
	return cmd
}

// configure changes the names and rules of a site.
func (c siteCommands) configure(cmd *cobra.Command, name string, in setupFlags) error {
	short := cmd.Flags().Changed("proxy") || cmd.Flags().Changed("allow")
	switch {
	case short && in.file != "":
		return cli.UsageOf(cmd, errRulesTwice)
	case (short || in.file != "") && cmd.Flags().Changed("on"):
		return cli.UsageOf(cmd, errors.New("rules apply to all environments; leave out --on"))
	}

	if err := in.read(name); err != nil {
		return err
	}

	operation := "site.configure"
	if short {
		upstreams := slices.DeleteFunc(in.proxy, func(url string) bool { return url == "" })
		in.Rules = new(rules.ForAll(upstreams, in.allow))
		operation = partial.Name(operation, cmd.Flags(), "rules")
	}

	var site description
	if err := c.Ask(cmd.Context(), operation, in.Setup, &site); err != nil {
		return err
	}

	defer c.warn(site.Warnings)
	return c.Print(site, func(w io.Writer) { printSite(w, site) })
}

func (c siteCommands) warn(warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(c.Err, "trivet: warning:", warning)
	}
}

func (c siteCommands) removeCommand() *cobra.Command {
	return cli.Declared(c.Invocation, control.Spec[control.Named, control.Removed]{Name: "site.remove",
		Args: "NAME", Summary: "Remove a site with its databases; it can be restored for a week"},
		c.PrintRestorable("site"))
}

func (c siteCommands) settingsCommand() *cobra.Command {
	var in, out sites.Settings
	cmd := cli.Command("settings", "Show or change the settings of the web server", 0, 0, nil)
	cmd.Flags().StringSliceVar(&in.WebmailNames, "webmail-names", nil,
		"`NAMES` that show the webmail, besides those of the nodes and their certificates")
	cmd.Flags().StringSliceVar(&in.TrustedProxies, "trusted-proxies", nil,
		"`NETWORKS` of reverse proxies whose X-Forwarded-For header is trusted, for all of HTTP")
	cmd.Flags().StringSliceVar(&in.LoginNames, "login-names", nil,
		"`NAMES` under a site's wildcard at which visitors can log in; *.DOMAIN: all of them")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := c.Ask(cmd.Context(), "site.settings", in, &out); err != nil {
			return err
		}
		return c.Print(out, func(w io.Writer) {
			fmt.Fprintf(w, "webmail-names\t%s\ntrusted-proxies\t%s\nlogin-names\t%s\n",
				strings.Join(out.WebmailNames, ","), strings.Join(out.TrustedProxies, ","),
				strings.Join(out.LoginNames, ","))
		})
	}
	return cmd
}

func (c siteCommands) attachCommand() *cobra.Command {
	return cli.Declared(c.Invocation, sites.Attach, func(w io.Writer, site *storage.Site) {
		fmt.Fprintln(w, "ENVIRONMENT\tDATABASE")
		for _, e := range site.Environments {
			fmt.Fprintf(w, "%s\t%s\n", e.Name, e.Database)
		}
	})
}
