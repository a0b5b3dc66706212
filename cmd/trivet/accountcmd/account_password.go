package accountcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/auth"
	"trivet/cmd/trivet/cli"
	"trivet/egress"
	"trivet/internal/auth/oauth"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/manage"
	"trivet/storage"
	"trivet/storage/directory"
)

func (c accountCommands) accountPasswordCommand() *cobra.Command {
	cmd := cli.Command("password ADDRESS [NETWORK...]", "Change the password of an account", 1, cli.Unlimited, nil)
	fromStdin := cli.PasswordFlag(cmd)
	cram := cmd.Flags().Bool("cram-md5", false,
		"also allow CRAM-MD5 login, for an old device that connects from NETWORK; this stores the CRAM-MD5 secret")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		address, err := cli.AddressArgument(args[0])
		if err != nil {
			return err
		}
		change := manage.PasswordChange{Address: address}
		if change.CRAMNetworks, err = c.cramNetworks(cmd, *cram, args[1:]); err != nil {
			return err
		}
		password, made, err := c.TakePassword(address, *fromStdin)
		if err != nil {
			return err
		}
		if change.Verifier, err = c.verifierLike(cmd.Context(), address, password); err != nil {
			return err
		}
		if *cram {
			if change.CRAM, err = auth.NewCRAMSecret(password); err != nil {
				return config.Usagef("%w", err)
			}
		}
		changed := accountWithPassword{Password: made}
		if err := c.Ask(cmd.Context(), "account.password", change, &changed.Account); err != nil {
			return err
		}
		return c.Print(changed, changed.text("has a new password"))
	}
	return cmd
}

// cramNetworks checks the arguments that follow --cram-md5. An older node would ignore them.
func (c accountCommands) cramNetworks(cmd *cobra.Command, cram bool, args []string) (string, error) {
	if len(args) == 0 {
		return "", nil
	}

	var networks egress.Networks
	if !cram {
		return "", cli.UsageOf(cmd, errors.New("only --cram-md5 takes a further argument; the password is never one"))
	}
	if networks.Set(strings.Join(args, ",")) != nil { // its error would repeat what may be a password
		return "", cli.UsageOf(cmd, errors.New("--cram-md5 takes networks such as 10.0.0.0/8 or 192.168.1.5"))
	}

	running, err := control.NewClient(c.Dir).Release(cmd.Context())
	if err == nil && running.Level < directory.CRAMNetworksLevel {
		return "", fmt.Errorf("the running node has %s, and would ignore the networks; restart it with this binary", running)
	}
	return networks.String(), nil
}

// verifierLike returns a verifier for password with the account's existing salt, so that the
// account's app passwords keep working with SCRAM.
func (c accountCommands) verifierLike(
	ctx context.Context, address, password string,
) (storage.Verifier, error) {
	var salt storage.Verifier
	if err := c.Ask(ctx, "account.salt", control.Named{Name: address}, &salt); err != nil {
		return storage.Verifier{}, err
	}
	v, err := auth.NewVerifierLike(password, salt)
	if err != nil {
		err = config.Usagef("%w", err)
	}
	return v, err
}

func (c accountCommands) appPasswordCommand() *cobra.Command {
	app := cli.Group("app-password", "App passwords: one for each program of an account")
	app.AddCommand(
		c.appPasswordAddCommand(),
		cli.DeclaredAs[control.Named](c.Invocation, "password.list", "list ADDRESS",
			"List the app passwords of an account", printAppPasswords),
		cli.DeclaredAs[appPasswordName](c.Invocation, "password.remove", "remove ADDRESS NAME",
			"Revoke an app password", cli.PrintRemoved),
	)
	return app
}

func (c accountCommands) appPasswordAddCommand() *cobra.Command {
	cmd := cli.Command("add ADDRESS NAME", "Create an app password", 2, 2, nil)
	fromStdin := cli.PasswordFlag(cmd)
	scope := cmd.Flags().String("scope", "",
		fmt.Sprintf("the one service that it is valid for, of %v; without it, all", auth.Scopes()))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		address, err := cli.AddressArgument(args[0])
		if err != nil {
			return err
		}
		if _, err := auth.ParseScope(*scope); err != nil {
			return cli.UsageOf(cmd, fmt.Errorf("--%w", err))
		}
		password, made, err := c.TakePassword(address, *fromStdin)
		if err != nil {
			return err
		}
		in := manage.AppPassword{Address: address, Name: args[1], Scope: *scope}
		if in.Verifier, err = c.verifierLike(cmd.Context(), address, password); err != nil {
			return err
		}
		var out struct {
			manage.AppPassword
			Token string `json:"token,omitempty"`
		}
		if err := c.Ask(cmd.Context(), "password.add", in, &out.AppPassword); err != nil {
			return err
		}
		out.Password = made
		if made != "" && *scope == string(auth.ServiceJMAP) {
			out.Token = oauth.APIToken(out.Address, made)
		}
		return c.Print(out, func(w io.Writer) {
			fmt.Fprintf(w, "%s has an app password %q\n", out.Address, out.Name)
			if made != "" {
				fmt.Fprintf(w, "password (shown only now): %s\n", made)
			}
			if out.Token != "" {
				fmt.Fprintf(w, "the same as a bearer token: %s\n", out.Token)
			}
		})
	}
	return cmd
}

func printAppPasswords(w io.Writer, list []storage.AppPassword) {
	for _, p := range list {
		scope := p.Scope
		if scope == "" {
			scope = "all"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", p.Name, scope, p.Created.Format(time.DateOnly))
	}
}

type appPasswordName struct {
	Address string `json:"address"`
	Name    string `json:"name"`
}
