package accountcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/base/partial"
	"trivet/internal/base/textutil"
	accountpart "trivet/internal/feature/account/part"
	"trivet/internal/feature/invitation"
	"trivet/node/config"
	"trivet/node/manage"
	"trivet/node/privacy"
	"trivet/storage"
)

// accountCommands are the commands for accounts and their logins.
type accountCommands struct{ *cli.Invocation }

func (c accountCommands) accountCommand() *cobra.Command {
	account := cli.Group("account", "Accounts, passwords and quotas")
	account.AddCommand(
		c.accountAddCommand(),
		c.WithRemoved("account", c.listCommand()),
		c.showCommand(),
		c.setCommand(),
		c.entryCommand(),
		c.accessCommand(),
		cli.Declared(c.Invocation, accountpart.Offboard, printOffboarded),
		importCommand(c.Invocation),
		cli.Declared(c.Invocation, manage.RenameAccount, printRenamed),
		c.accountRemoveCommand(),
		cli.Declared(c.Invocation, manage.RestoreAccount, cli.PrintRestored),
		cli.Command("export ADDRESS FILE", "Write everything about a person to a ZIP file", 2, 2,
			c.accountExport),
		cli.Declared(c.Invocation, privacy.Erase, printErasures),
		c.accountPasswordCommand(),
		c.inviteCommand(),
		c.appPasswordCommand(),
		c.factorCommand(),
		c.sessionCommand(),
		c.connectionCommand(),
		c.oauthDeviceCommand(),
		c.accountDisableCommand(),
		cli.Command("enable ADDRESS", "Undo 'account disable'", 1, 1,
			func(cmd *cobra.Command, args []string) error { return c.setDisabled(cmd, args[0], false) }),
		c.lockCommand(),
		c.accountQuotaCommand(),
		c.accountLimitCommand(),
	)
	return account
}

// accountRemoveCommand removes an account, and names the aliases that prevent that.
func (c accountCommands) accountRemoveCommand() *cobra.Command {
	cmd := cli.Declared(c.Invocation, manage.RemoveAccount, c.PrintRestorable("account"))
	remove := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := remove(cmd, args)
		var aliases []storage.Alias
		if storage.KindOf(err) != storage.KindInvalid ||
			c.Ask(cmd.Context(), manage.ListAliases.Name, manage.Within{}, &aliases) != nil {
			return err
		}
		for _, a := range aliases {
			if slices.Contains(a.Targets, strings.ToLower(args[0])) {
				err = fmt.Errorf("%w\n  %s leads to it; change that with 'trivet alias set'", err, a.Address)
			}
		}
		return err
	}
	return cmd
}

// accountWithPassword is an account with its generated password, which is shown only once.
type accountWithPassword struct {
	storage.Account
	Password   string           `json:"password,omitempty"`
	Invitation *invitation.Made `json:"invitation,omitempty"`
}

func (a accountWithPassword) text(what string) func(io.Writer) {
	return func(w io.Writer) {
		fmt.Fprintf(w, "%s %s\n", a.Address, what)
		if a.Password != "" {
			fmt.Fprintf(w, "password (shown only now): %s\n", a.Password)
		}
		printInvitation(w, a.Invitation)
	}
}

type newAccount struct {
	storage.NewAccount
	Invite   bool   `json:"invite,omitempty"`
	InviteTo string `json:"invite_to,omitempty"`
}

func (c accountCommands) accountAddCommand() *cobra.Command {
	var account newAccount
	var quota config.Size
	cmd := cli.Command("add ADDRESS", "Create an account with its folders", 1, 1, nil)
	fromStdin := cli.PasswordFlag(cmd)
	flags := cmd.Flags()
	flags.StringVar(&account.Name, "name", "", "display name")
	flags.BoolVar(&account.Admin, "admin", false, "may administer this system")
	flags.BoolVar(&account.Service, "service", false,
		"for a program: no mailbox, gets no mail, logs in for SQL only")
	flags.BoolVar(&account.Invite, "invite", false, "print a link at which the person chooses a password")
	flags.StringVar(&account.InviteTo, "invite-to", "", "like --invite, and mail the link to this `address`")
	flags.Var(&quota, "quota", "bytes of mail the account may keep; 0: unlimited")
	flags.Int64Var(&account.QuotaMessages, "quota-messages", 0,
		"messages the account may keep; 0: unlimited")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if account.Address, err = cli.NewAddressArgument(args[0]); err != nil {
			return err
		}
		if account.QuotaMessages < 0 {
			return cli.UsageOf(cmd, fmt.Errorf("--quota-messages must be 0 or more"))
		}
		if account.Service && (account.Admin || quota != 0 || account.QuotaMessages != 0) {
			return cli.UsageOf(cmd, fmt.Errorf("--service cannot be combined with --admin or a quota"))
		}
		account.QuotaBytes = int64(quota)
		if account.Invite = account.Invite || account.InviteTo != ""; account.Invite && *fromStdin {
			return cli.UsageOf(cmd, errors.New("give either a password or an invitation"))
		}
		return c.addAccount(cmd, account, *fromStdin)
	}
	return cmd
}

func (c accountCommands) addAccount(cmd *cobra.Command, account newAccount, fromStdin bool) (err error) {
	var made accountWithPassword
	if !account.Invite {
		if account.Verifier, made.Password, err = c.ChoosePassword(account.Address, fromStdin); err != nil {
			return err
		}
	}
	if err := c.Ask(cmd.Context(), "account.add", account, &made); err != nil {
		return err
	}

	if local := account.Address[:strings.LastIndexByte(account.Address, '@')+1]; !textutil.IsASCII(local) && !account.Service {
		fmt.Fprintf(c.Err, "warning: servers without SMTPUTF8 cannot exchange mail with an address that begins with %s; "+
			"give it an alias in plain letters with 'trivet alias add'\n", local)
	}
	return cmp.Or(c.Print(made, made.text("was created")), invitationProblem(made.Invitation))
}

// accountChange has the flags of 'account set', which include those of 'account add'.
type accountChange struct {
	manage.AccountRequest
	Admin          *bool `json:"admin" help:"may administer this system; =false takes that away"`
	RemovePassword bool  `json:"remove_password" help:"end the password with all sessions, app passwords and tokens, or create the account without one"`
}

func (c accountCommands) setCommand() *cobra.Command {
	spec := manage.SetAccount
	cmd := cli.DeclaredAs[accountChange](c.Invocation, spec.Name, "set "+spec.Args, spec.Summary, printProvisioned)

	var quota config.Size
	flags := cmd.Flags()
	flags.Var(&quota, "quota", "bytes of mail the account may keep, such as 10GiB; 0: unlimited")
	cli.HideDefaults(cmd, "quota")

	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case !flags.Changed("quota"):
			return nil
		case flags.Changed("quota-bytes"):
			return cli.UsageOf(cmd, errors.New("give either --quota or --quota-bytes"))
		}
		return flags.Set("quota-bytes", fmt.Sprint(int64(quota)))
	}
	return cmd
}

func quotaOf(a storage.Account) string {
	bytes, messages := "any size", "any number"
	if a.QuotaBytes > 0 {
		bytes = config.Size(a.QuotaBytes).Rounded()
	}
	if a.QuotaMessages > 0 {
		messages = fmt.Sprint(a.QuotaMessages)
	}
	return bytes + ", " + messages
}

func (c accountCommands) accountDisableCommand() *cobra.Command {
	cmd := cli.Command("disable ADDRESS", "Suspend an account: it cannot log in or pass mail outside, but still gets mail", 1, 1,
		nil)
	undo := cmd.Flags().Bool("undo", false, "enable the account again")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return c.setDisabled(cmd, args[0], !*undo)
	}
	return cmd
}

func (c accountCommands) setDisabled(cmd *cobra.Command, argument string, disabled bool) error {
	address, err := cli.AddressArgument(argument)
	if err != nil {
		return err
	}

	var before accountpart.View
	if !disabled {
		before, _ = c.view(cmd, address) // enabling reports the error
	}

	var account storage.Account
	if err := c.Ask(cmd.Context(), "account.disable",
		manage.DisableChange{Address: address, Disabled: disabled}, &account); err != nil {
		return err
	}
	if account.Disabled {
		return c.Print(account, c.withForwards(cmd, account.Address, "login disabled for "+account.Address))
	}

	defer c.noteDeparture(before)
	return c.Print(account, c.withForwards(cmd, account.Address, "login enabled for "+account.Address))
}

// noteDeparture says what enabling does not undo, if an account looked offboarded before it.
func (c accountCommands) noteDeparture(v accountpart.View) {
	toSuccessor := func(e accountpart.Entry) bool { return e.Kind == "forward" && !e.Suspended && !e.LocalOnly }
	if !v.Disabled || !v.NoPassword && !slices.ContainsFunc(v.Entries, toSuccessor) {
		return
	}

	fmt.Fprintf(c.Err, "trivet: if the account was offboarded, its password, groups, shared aliases, "+
		"roles, access and property do not return; check 'trivet account show %s'\n", v.Address)
	for _, e := range v.Entries {
		if toSuccessor(e) || e.Kind == "automatic-reply" || e.Kind == "account-share" {
			fmt.Fprintf(c.Err, "  end the %s with 'trivet account entry remove %s %s'\n", escaped(e.String()), v.Address, e.ID)
		}
	}
}

func (c accountCommands) accountQuotaCommand() *cobra.Command {
	cmd := cli.Command("quota ADDRESS", "Show or set the quota of an account", 1, 1, nil)
	var quotaBytes config.Size
	flags := cmd.Flags()
	flags.Var(&quotaBytes, "size", "bytes of mail the account may keep; 0: unlimited")
	messages := flags.Int64("messages", 0, "messages the account may keep; 0: unlimited")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		address, err := cli.AddressArgument(args[0])
		if err != nil {
			return err
		}
		change := manage.QuotaChange{Address: address}
		if flags.Changed("size") {
			change.Bytes = (*int64)(&quotaBytes)
		}
		if flags.Changed("messages") {
			change.Messages = messages
			if *messages < 0 {
				return cli.UsageOf(cmd, fmt.Errorf("--messages must be 0 or more"))
			}
		}
		return cli.Call(c.Invocation, cmd, "account.quota", change,
			func(w io.Writer, account storage.Account) {
				fmt.Fprintf(w, "%s has %d messages (%s); quota: %s\n", account.Address,
					account.UsedMessages, config.Size(account.UsedBytes).Rounded(), quotaOf(account))
			})
	}
	return cmd
}

func (c accountCommands) accountLimitCommand() *cobra.Command {
	cmd := cli.Command("limit ADDRESS", "Show or set the hourly sending limits of an account", 1, 1,
		nil)
	flags := cmd.Flags()
	messages := flags.Int64("messages", -1,
		"messages in an hour; 0: unlimited, -1: the server's default")
	recipients := flags.Int64("recipients", -1,
		"recipients in an hour; 0: unlimited, -1: the server's default")
	cli.HideDefaults(cmd, "messages", "recipients")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		address, err := cli.AddressArgument(args[0])
		if err != nil {
			return err
		}
		operation := "account.limit"
		in := manage.LimitChange{Address: address}
		if flags.Changed("messages") || flags.Changed("recipients") {
			if *messages < -1 || *recipients < -1 {
				return cli.UsageOf(cmd, fmt.Errorf("a limit must be -1 (default), 0 (unlimited) or more"))
			}
			operation = partial.Name(operation, flags)
			in.Change = &storage.SubmissionLimit{Messages: *messages, Recipients: *recipients}
		}
		return cli.Call(c.Invocation, cmd, operation, in, func(w io.Writer, out manage.LimitState) {
			fmt.Fprintf(w,
				"%s has sent %s to %s since %s and may send %s to %s an hour\n",
				out.Address, counted(out.UsedMessages, "messages"), counted(out.UsedRecipients, "recipients"),
				out.Until.Add(-time.Hour).Local().Format("15:04"),
				anyNumber(out.Messages, "messages"), anyNumber(out.Recipients, "recipients"))
		})
	}
	return cmd
}

func anyNumber(n int64, of string) string {
	if n == 0 {
		return "any number of " + of
	}
	return counted(n, of)
}

// counted returns a number with a noun, which is given in its regular plural.
func counted(n int64, of string) string {
	if n == 1 {
		of = strings.TrimSuffix(of, "s")
	}
	return fmt.Sprint(n, " ", of)
}
